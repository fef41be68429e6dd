"""Puts text that anybody may have written into GitHub's Markdown, so that it links, mentions and formats nothing."""

import re

CHARACTERS_MAX = 15_000  # Two such blocks fit into an issue of 65,536.
BACKQUOTES = re.compile(r"(``)(?=`)")


def block(text: str) -> str:
    """A code block. A space breaks up each run of backquotes that could end it."""
    if len(text) > CHARACTERS_MAX:
        text = text[:CHARACTERS_MAX] + "\n[the rest is cut off]"
    text = "".join(character if character.isprintable() or character in "\n\t" else "?" for character in text)
    return "```text\n" + BACKQUOTES.sub(r"\1 ", text).strip("\n") + "\n```\n"


def words(text: str, characters_max: int) -> str:
    """For a title, which has no code blocks."""
    return re.sub(r"[^A-Za-z0-9 /.,:_-]", "?", text)[:characters_max]
