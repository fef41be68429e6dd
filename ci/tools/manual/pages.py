"""The pages of the manual, and the code in them."""

import pathlib
import re
import textwrap

from common import ROOT

FENCED = re.compile(r"^ *```(\w*)\n(.*?)^ *```", re.MULTILINE | re.DOTALL)
SPAN = re.compile(r"`([^`]+)`")
INDENTED = re.compile(r"^ {4,}([^`\n]+)$", re.MULTILINE)


def all_pages() -> list[pathlib.Path]:
    return [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]


def blocks(text: str, *languages: str) -> list[tuple[str, str]]:
    """The language and the content of each fenced block in one of `languages`."""
    return [(language, textwrap.dedent(code)) for language, code in FENCED.findall(text) if language in languages]


def spans(text: str) -> list[str]:
    """The code between backquotes, each on one line."""
    return [" ".join(span.split()) for span in SPAN.findall(FENCED.sub("", text))]


def shell_lines(text: str) -> list[str]:
    """Every line that may be a command: of shell blocks, after a console's prompt, of indented code, and in backquotes."""
    lines: list[str] = []
    for language, code in blocks(text.replace("\\\n", " "), "sh", "console"):
        lines += code.splitlines() if language == "sh" else re.findall(r"^\$ (.*)", code, re.MULTILINE)
    return lines + INDENTED.findall(FENCED.sub("", text.replace("\\\n", " "))) + spans(text)
