"""AWS Signature Version 4 for the tests, independent of the program's."""

import hashlib
import hmac
import urllib.parse


def authorization(method, target, headers, key_id, secret, region):
    """The Authorization header that signs all of `headers`, whose names are in lower case. `target`: path and query as sent."""
    path, _, query = target.partition("?")
    parameters = sorted(urllib.parse.parse_qsl(query, keep_blank_values=True))
    names = ";".join(sorted(headers))
    request = [method, path, urllib.parse.urlencode(parameters, quote_via=urllib.parse.quote),
               *(f"{name}:{headers[name]}" for name in sorted(headers)), "", names, headers["x-amz-content-sha256"]]
    scope = [headers["x-amz-date"][:8], region, "s3", "aws4_request"]
    text = ["AWS4-HMAC-SHA256", headers["x-amz-date"], "/".join(scope), hashlib.sha256("\n".join(request).encode()).hexdigest()]
    digest = f"AWS4{secret}".encode()
    for part in [*scope, "\n".join(text)]:
        digest = hmac.digest(digest, part.encode(), "sha256")
    return f"AWS4-HMAC-SHA256 Credential={key_id}/{'/'.join(scope)}, SignedHeaders={names}, Signature={digest.hex()}"
