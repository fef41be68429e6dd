#!/usr/bin/env python3
"""Checks the manual's length, that relative links in Markdown files resolve, and that each page named in a file exists."""

import os
import re
import tempfile
import unittest
from collections import Counter
from pathlib import Path
from urllib.parse import unquote

ROOT = Path(__file__).resolve().parents[2]
MANUAL_WORDS_MAX = 100_000

FENCED_CODE = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
INLINE_CODE = re.compile(r"`[^`\n]*`")
HEADING = re.compile(r"^#{1,6} +(.*)$", re.MULTILINE)
LINK = re.compile(r"\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: +(\S+)", re.MULTILINE)
URL = re.compile(r"[a-z][a-z0-9+.-]*:")
# A page by its path from the root, or a decision record by its number. Not the tail of a URL or of another path.
PAGE = re.compile(r"(?<![\w/.-])docs/(?:[\w/-]+\.md\b|decisions/\d{4})")


def text_files(root):
    """Yields (path, text) of the source tree. Works without git, as in an exported archive."""
    for folder, folders, names in os.walk(root):
        folders[:] = sorted(name for name in folders if name == ".github" or not name.startswith("."))
        if Path(folder) == root:
            folders[:] = [name for name in folders if name not in ("build", "orrery-dev")]
        for name in sorted(names):
            path = Path(folder, name)
            if path.is_file():
                data = path.read_bytes()
                if b"\0" not in data:
                    yield path, data.decode(errors="replace")


def anchors(text):
    """The anchors that GitHub derives from the headings."""
    seen = Counter()
    for heading in HEADING.findall(FENCED_CODE.sub("", text)):
        label = re.sub(r"\]\([^)]*\)", "", heading).strip().lower()
        slug = re.sub(r"[^\w -]", "", label).replace(" ", "-")
        yield f"{slug}-{seen[slug]}" if seen[slug] else slug
        seen[slug] += 1


def broken_links(path, text):
    for match in LINK.finditer(INLINE_CODE.sub("code", FENCED_CODE.sub("", text))):
        link = match[1] or match[2]
        if URL.match(link):
            continue
        name, _, anchor = unquote(link).partition("#")
        target = path.parent / name if name else path
        if not target.exists():
            yield link
        elif anchor and target.suffix == ".md" and anchor not in anchors(target.read_text(encoding="utf-8")):
            yield link


def missing_pages(root, text):
    for page in PAGE.findall(text):
        if not any(root.glob(page if page.endswith(".md") else f"{page}-*.md")):
            yield page


def problems(root):
    found = []
    for path, text in text_files(root):
        name = path.relative_to(root)
        if path.suffix == ".md":
            found += [f"{name}: broken link {link}" for link in broken_links(path, text)]
        found += [f"{name}: no such page {page}" for page in missing_pages(root, text)]
    return found


def manual_words(root):
    """Counts as `git ls-files 'docs/*.md' | xargs cat | wc -w` does, but needs no git and includes new pages."""
    return sum(len(page.read_text(encoding="utf-8").split()) for page in (root / "docs").rglob("*.md"))


class DocsTest(unittest.TestCase):
    maxDiff = None

    def test_the_tree_has_no_broken_references(self):
        self.assertIn(ROOT / "README.md", [path for path, _ in text_files(ROOT)])
        self.assertEqual(problems(ROOT), [])

    def test_the_manual_stays_short(self):
        words = manual_words(ROOT)
        self.assertGreater(words, 0)
        self.assertLessEqual(words, MANUAL_WORDS_MAX, "the manual has too many words: shorten it by as much as you add")

    def test_each_kind_of_broken_reference_is_reported(self):
        docs = "docs"  # Interpolated, so that the check of the tree does not find these names here.
        files = {
            f"{docs}/a.md": "# [tls] and `x`\n## Twice\n## Twice\n```\n# Comment\n[code](no.md)\n```\n`[code](no.md)`\n",
            f"{docs}/decisions/0001-first.md": "[up](../a.md#twice-1) [folder](..) [web](https://example.org/no.md)\n",
            "README.md": f"[ok]({docs}/a.md#tls-and-x) [`file`](gone.h) [anchor]({docs}/a.md#comment) [own](#no)\n[ref]: no.md\n",
            "a.cc": f"// {docs}/a.md {docs}/b.md {docs}/decisions/0001 {docs}/decisions/0002 https://example.org/{docs}/c.md\n",
        }
        with tempfile.TemporaryDirectory() as folder:
            for name, text in files.items():
                Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
                Path(folder, name).write_text(text)
            self.assertEqual(problems(Path(folder)), [
                "README.md: broken link gone.h",
                f"README.md: broken link {docs}/a.md#comment",
                "README.md: broken link #no",
                "README.md: broken link no.md",
                f"a.cc: no such page {docs}/b.md",
                f"a.cc: no such page {docs}/decisions/0002",
            ])


if __name__ == "__main__":
    unittest.main()
