"""Finds the invariants that a simulated run can report, and those for which no test expects a failure. lint.py calls it.

An invariant is found by the call that reports it, in the sources of faults/ and workloads/: see REPORTS. A test expects
it if its name stands as a string in a C++ test, alone or before "/" or ":". Titles and negated assertions do not count,
and a name of one word counts only in an assertion.
"""

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

REPORTERS = ("faults/", "workloads/")
TESTERS = (*REPORTERS, "tests/cluster/")
# These only process reports. Their tests use the names of invariants as data.
READERS = tuple(f"faults/{name}" for name in (
    "campaign/", "capsule/", "commands/", "explain/", "run/signature", "serve/", "shrink/", "view/"))

NAME = r'(?:"(?P<literal>[A-Za-z][\w-]*)"|(?:\w+::)*(?P<constant>k[A-Z]\w*)\b)'
REPORTS = [re.compile(before + NAME) for before in (
    r"\b\w*(?:[Bb]roken|[Bb]reak|[Rr]eport)_?\(\s*",  # LawReport::Broken("name", ...), oracle.Break("name", ...)
    r"\bExitCode::k(?:Safety|Liveness|NodeCrashed),\s*(?:\.outcome = )?",  # The fields of a Failure.
    r"\bAdminWorkload\(options,\s*",
    r"\banomalies_?\.Add\(\s*",
)]
# The history checkers also assign the names of anomalies.
CHECKERS = "workloads/check/"
ANOMALY = re.compile(r'\bname = (?:\w+ \? "(?P<other>[\w-]+)" : )?' + NAME)

CONSTANT = re.compile(r'\b(k[A-Z]\w*)(?:\[\])? =\s*"([\w-]+)";')
STRING_OR_COMMENT = re.compile(r'(R"\(.*?\)"|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])\')|//[^\n]*', re.DOTALL)
NO_EXPECTATION = re.compile(r'\b(?:TEST_CASE\w*|SUBCASE)\([^{]*|\b(?:CHECK|REQUIRE)_(?:FALSE|NE)\([^;]*|!=\s*"[^"]*"')
ASSERTION = re.compile(r"\b(?:CHECK|REQUIRE)\w*\([^;]*")
EXPECTED_NAME = re.compile(r'"([A-Za-z][\w-]*)["/:]')


class Problem(NamedTuple):
    path: str
    line: int
    message: str


def without_comments(text: str) -> str:
    return STRING_OR_COMMENT.sub(lambda found: found.group(1) or "", text)


def is_test(path: str) -> bool:
    return path.endswith("_test.cc")


def reported(files: Mapping[str, str]) -> dict[str, tuple[str, int]]:
    """The file and line of the first report of each invariant. `files` maps paths from the root to texts."""
    code = {path: without_comments(text) for path, text in sorted(files.items())
            if path.startswith(REPORTERS) and not path.startswith(READERS) and not is_test(path)}
    everywhere = dict(pair for text in code.values() for pair in CONSTANT.findall(text))
    places: dict[str, tuple[str, int]] = {}
    for path, text in code.items():
        nearby = dict(CONSTANT.findall(code.get(path.removesuffix(".cc") + ".h", "") + text))
        constants = everywhere | nearby
        for pattern in [*REPORTS, ANOMALY] if path.startswith(CHECKERS) else REPORTS:
            for found in pattern.finditer(text):
                names = (found["literal"], constants.get(found["constant"]), found.groupdict().get("other"))
                for name in filter(None, names):
                    places.setdefault(name, (path, text.count("\n", 0, found.start()) + 1))
    return places


def expected(files: Mapping[str, str]) -> set[str]:
    """Every string that a test may expect as the name of an invariant."""
    names: set[str] = set()
    for path, text in files.items():
        if is_test(path) and path.startswith(TESTERS) and not path.startswith(READERS):
            code = NO_EXPECTATION.sub("", without_comments(text))
            names.update(name for name in EXPECTED_NAME.findall(code) if "-" in name)
            names.update(EXPECTED_NAME.findall("".join(ASSERTION.findall(code))))
    return names


def check(files: Mapping[str, str]) -> Iterator[Problem]:
    tested = expected(files)
    for name, (path, line) in reported(files).items():
        if name not in tested:
            yield Problem(path, line, f'no test makes "{name}" fail and expects that name; see faults/negative for examples')
