"""Which tests a change can affect, for `ci/test --changed`."""

import pathlib
from collections.abc import Collection, Sequence

from common import ROOT, capture, must
from linting.clang_tidy import Includes
from suite.catalog import Test, targets_of

SOURCES = (".cc", ".h")
SCANS_THE_TREE = {"lint": SOURCES, "mutants_apply": (*SOURCES, ".patch"), "docs_test": ("",),  # By the ends of file names.
                  "first_steps_names": (".md",), "first_steps_lists": ("configuration.md", "redis-commands.md")}


def changed_files(root: pathlib.Path = ROOT) -> list[str]:
    """What is uncommitted, or committed but not in the upstream branch. If there is nothing, what the last commit changed."""
    def git(*words: str) -> set[str]:
        return set(filter(None, must(["git", *words], f"git {words[0]}", cwd=root).split("\0")))

    def since(revision: str) -> set[str]:
        return git("diff", "--name-only", "--no-renames", "-z", revision)

    base = capture(["git", "merge-base", "HEAD", "@{upstream}"], cwd=root).output.strip() or "HEAD"
    return sorted(since(base) | git("ls-files", "-z", "--others", "--exclude-standard") or since("HEAD~"))


class Graph:
    """The targets of a build, from the file that orrery_describe_targets in cmake/targets.cmake writes."""

    def __init__(self, description: str) -> None:
        self.links: dict[str, list[str]] = {}
        self.sources: dict[str, list[str]] = {}
        for line in description.splitlines():
            target, libraries, sources = line.split(";")
            self.links[target] = libraries.split(",")
            paths = [pathlib.Path(path).resolve() for path in sources.split(",") if path.endswith(SOURCES)]
            self.sources[target] = [str(path.relative_to(ROOT)) for path in paths if path.is_relative_to(ROOT) and path.exists()]

    def compiling(self, files: Collection[str]) -> set[str]:
        """The targets with a source that is one of the files, or includes one."""
        includes = Includes()
        has_header = any(path.endswith(".h") for path in files)
        return {target for target, sources in self.sources.items()
                if any(path in files or (has_header and not includes.closure(path).isdisjoint(files)) for path in sources)}

    def with_users(self, targets: set[str]) -> set[str]:
        """The targets and all that link one of them, directly or not."""
        found = set(targets)
        while more := {target for target, libraries in self.links.items() if not found.isdisjoint(libraries)} - found:
            found |= more
        return found


def scripts_of(test: Test) -> list[pathlib.Path]:
    """The Python files that the command names, also as a module of ci/tools/."""
    named = [pathlib.Path(word) for word in test.command if word.endswith(".py")]
    modules = [ROOT / "ci" / "tools" / f"{word.replace('.', '/')}.py" for word in test.command[2:3] if "/" not in word]
    return [path for path in named + modules if path.is_file()]


def is_edited(test: Test, files: Collection[str], graph: Graph) -> bool:
    """Whether one of the test's own files is among `files`."""
    scripts = [str(path.relative_to(ROOT)) for path in scripts_of(test) if path.name != "run.py"]
    return any(path in files for path in [*graph.sources.get(test.name, []), *scripts])


def affected(tests: Sequence[Test], files: Collection[str], graph: Graph, folder: pathlib.Path) -> list[Test]:
    """Errs on the side of too many: a file of a kind that is not known here affects every test. `folder` is the build's."""
    if not all(path.endswith((*SOURCES, ".py", ".md", ".patch")) and not path.startswith("cmake/") for path in files):
        return list(tests)
    rebuilt = graph.with_users(graph.compiling(files))
    if not rebuilt.isdisjoint({"orrery_package", "orrery_client_package"}):
        rebuilt.add("orrery")  # Tests of the shared libraries name only the build folder.
    has_shared_script = any(path.endswith(".py") and not path.endswith("_test.py") for path in files)
    pages = [pathlib.PurePath(path).name for path in files if path.endswith(".md")]

    def is_affected(test: Test) -> bool:
        own = [*scripts_of(test), *(ROOT / path for path in graph.sources.get(test.name, []))]
        return (is_edited(test, files, graph) or not rebuilt.isdisjoint(targets_of(test, folder, set(graph.links)))
                or any(path.endswith(SCANS_THE_TREE.get(test.name, ())) for path in files)
                or (has_shared_script and bool(scripts_of(test)))
                or any(page in path.read_text(errors="replace") for page in pages for path in own))

    return [test for test in tests if is_affected(test)]
