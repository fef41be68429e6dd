"""Which files were added after release 00001bd. Only those are linted and type-checked."""

import pathlib

from common import Failure, capture, must

BASELINE = "00001bd"
# -B recognises a move that leaves a forwarding header at the old path.
CHANGES = ["--name-status", "-z", "-B", "-M", "-l0"]


class NoHistory(Failure):
    """The checkout lacks the baseline commit, so old files cannot be told from new ones."""


def added_files(root: pathlib.Path, baseline: str = BASELINE) -> list[str]:
    """Paths below `root`, uncommitted files included. Moves are followed commit by commit: a moved file stays old."""
    def git(*words: str) -> list[str]:
        return [field for field in must(["git", *words], f"git {words[0]}", cwd=root).split("\0") if field]

    if capture(["git", "cat-file", "-e", f"{baseline}^{{commit}}"], cwd=root).exit_code != 0:
        raise NoHistory(f"this checkout lacks commit {baseline}; in a shallow clone run `git fetch --unshallow`")
    old = set(git("ls-tree", "-r", "-z", "--name-only", baseline))
    history = git("log", "--reverse", "--topo-order", "--format=", *CHANGES, f"{baseline}..HEAD")
    fields = iter(history + git("diff", *CHANGES, "HEAD"))
    for status in fields:
        path = next(fields)
        if status[0] in "RC":
            destination = next(fields)
            if path in old:
                old.add(destination)
        if status[0] in "RD":
            old.discard(path)
    present = git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return sorted(path for path in set(present) - old if (root / path).is_file())


def recently_changed(root: pathlib.Path) -> list[str]:
    """The files that the last commit or uncommitted work adds or edits. A move does not count."""
    edited = must(["git", "diff", "--name-only", "-z", "-M", "-l0", "--diff-filter=AM", "HEAD~"], "git diff", cwd=root)
    untracked = must(["git", "ls-files", "-z", "--others", "--exclude-standard"], "git ls-files", cwd=root)
    return sorted(filter(None, (edited + untracked).split("\0")))


def is_test(path: str) -> bool:
    return path.startswith("tests/") or pathlib.PurePath(path).stem.endswith("_test")
