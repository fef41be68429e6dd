"""Finds private retry loops and direct calls of RpcClient in the product, which has one of each to share."""

import re
from collections.abc import Iterator

PRODUCT = ("api/", "cli/", "client/", "embedded/", "pd/", "raft/kv/", "raft/region/", "server/", "txn/")
WAIVED_MAX = 10  # Of each rule, in the whole product.

LOOP = re.compile(r"^( +)(?:while|for|do) .*\n(?:\1 .*\n|\n)*(?:\1\} while.*)?", re.MULTILINE)
DIRECT_CALL = re.compile(r"Call(?:ForReply|Async|Then)\(|rpc_?(?:\.|->)Call\(")
REMEDIES = {
    "retry_loop": "tests a deadline and sleeps; use Retry or PollUntil (runtime/fiber/retry.h)",
    "direct_call": "calls RpcClient itself; use Caller (client/caller.h), which knows each method's rules",
}


def find(path: str, text: str) -> Iterator[tuple[str, int]]:
    """The rule and the line of each place in the file."""
    if not path.startswith(PRODUCT) or "_test." in path or "/testing/" in path:
        return
    for loop in LOOP.finditer(text):
        if "PassedAt" in loop.group(0) and re.search(r"Sleep|Pause\(", loop.group(0)):
            yield "retry_loop", text.count("\n", 0, loop.start()) + 1
    for call in DIRECT_CALL.finditer(text):
        yield "direct_call", text.count("\n", 0, call.start()) + 1
