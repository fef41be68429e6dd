"""assemble.py OUTPUT TEMPLATE PART...: inlines the viewer's style sheets and scripts, with a policy that allows only them."""

import base64
import hashlib
import pathlib
import sys


def source_of(text: str) -> str:
    """How a Content-Security-Policy names an inline script or style."""
    return f"'sha256-{base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()}'"


def main() -> None:
    output, template, *parts = map(pathlib.Path, sys.argv[1:])
    style, script = ("".join(part.read_text("utf-8") for part in parts if part.suffix == suffix) for suffix in (".css", ".js"))
    policy = (f"default-src 'none'; script-src {source_of(script)}; style-src {source_of(style)}; img-src data:; "
              "base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'")
    page = template.read_text("utf-8")
    output.write_text(page.replace("@POLICY@", policy).replace("@STYLE@", style).replace("@SCRIPT@", script), "utf-8")


if __name__ == "__main__":
    main()
