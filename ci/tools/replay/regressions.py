"""ci/regressions: bugs once found stay found.

faults/regressions/NAME.capsule is a run that showed a bug, NAME.patch puts the bug back. On the clean build the run must
pass and hit the probes that the patch's header names: else it shows nothing any more. With the patch it must fail as the
capsule says. The header also names a directed test, which must exist.
Builds with patches are made in a worktree of its own, build/regressions, and kept by tree and patch.
"""

import argparse
import hashlib
import json
import math
import pathlib
import re
import sys

from replay.bisect_capsule import expected_signature
from common import BUILD, ROOT, Failure, Worktree, build, capture, choose, must, run_main, say, section, table
from rotation import rotated, within

FOLDER = ROOT / "faults" / "regressions"
WORK = BUILD / "regressions"
TREE = Worktree(WORK / "tree")
FIELDS = ("Regression", "Bug", "Found", "Probes", "Test")
REPLAY_TIMEOUT = 300


def complaint_of_test(named):
    """What is wrong with a header's `FILE "TITLE"`, or None. A file that is not C++ is a test as a whole."""
    file, _, title = named.partition(" ")
    if not (ROOT / file).is_file():
        return f"the test file {file} does not exist"
    if not file.endswith(".cc") and not title:
        return None
    if not title or not re.search(r"TEST_CASE\w*\(\s*(\w+,\s*)?" + re.escape(title) + r"\)", (ROOT / file).read_text()):
        return f"{file} has no test case {title or 'without a title'}"
    return None


class Regression:
    def __init__(self, capsule):
        self.capsule = capsule
        self.name = capsule.stem
        self.patch = capsule.with_suffix(".patch")
        if not self.patch.exists():
            raise Failure(f"{self.patch.relative_to(ROOT)} is missing: what puts the bug of {capsule.name} back")
        text = self.patch.read_text()
        header = re.split(r"^diff --git ", text, maxsplit=1, flags=re.MULTILINE)[0]
        fields = dict(re.findall(r"^([A-Z]\w+): (.+)$", header, re.MULTILINE))
        missing = [field for field in FIELDS if field not in fields]
        if missing:
            raise Failure(f"{self.patch.relative_to(ROOT)}: the header lacks {', '.join(missing)}")
        if fields["Regression"] != self.name:
            raise Failure(f"{self.patch.relative_to(ROOT)}: the header names another one: {fields['Regression']}")
        if complaint := complaint_of_test(fields["Test"]):
            raise Failure(f"{self.patch.relative_to(ROOT)}: {complaint}")
        self.probes = [word for word in re.split(r"[,\s]+", fields["Probes"]) if word != "none"]
        self.signature = expected_signature(capsule)
        self.hash = hashlib.sha256(text.encode()).hexdigest()[:12]


def load(only=""):
    lonely = [path.name for path in sorted(FOLDER.glob("*.patch")) if not path.with_suffix(".capsule").exists()]
    if lonely:
        raise Failure(f"faults/regressions: patches without a capsule: {', '.join(lonely)}")
    regressions = [Regression(path) for path in sorted(FOLDER.glob("*.capsule"))]
    return choose(regressions, lambda one: one.name, only, "regression")


def replay(simulator, capsule, *options):
    """The report of a replay."""
    done = capture([simulator, "replay", capsule, "--json", *options], REPLAY_TIMEOUT)
    for line in reversed(done.output.splitlines()):
        if line.startswith("{"):
            try:
                return json.loads(line)
            except json.JSONDecodeError:
                break
    words = (done.errors.strip() or done.output.strip() or "no words").splitlines()[-3:]
    raise Failure(f"{capsule.stem}: the replay gave no report (exit {done.exit_code}): {' / '.join(words)}")


def complaint_of_clean(report, probes):
    """What is wrong with a replay on the clean build, or None."""
    if report.get("signature") != "ok":
        return f"fails on the clean build: {report.get('signature')}"
    missed = [probe for probe in probes if not report.get("probes", {}).get(probe)]
    if missed:
        return f"passes, but does not hit {', '.join(missed)}: it shows nothing any more"
    return None


def complaint_of_patched(report, signature):
    if report.get("signature") == signature:
        return None
    return f"with the bug put back it shows {report.get('signature')}, not {signature}"


def check_clean(regression, simulator):
    applied = capture(["git", "apply", "--check", regression.patch], timeout=30)
    if applied.exit_code != 0:
        return f"its patch does not apply: {applied.errors.strip()}"
    return complaint_of_clean(replay(simulator, regression.capsule), regression.probes)


def prepare_tree():
    head = must(["git", "rev-parse", "HEAD"], "git rev-parse").strip()
    TREE.check_out(head)
    return TREE.git("rev-parse", "HEAD^{tree}").strip()[:12]


def build_patched(regression, tree):
    kept = WORK / "bin" / f"{tree}-{regression.hash}" / "orrery-sim"
    if kept.exists():
        return kept
    complaint = TREE.apply(regression.patch)
    if complaint:
        raise Failure(f"{regression.patch.relative_to(ROOT)} does not apply: {complaint}")
    try:
        return TREE.build_simulator(kept)
    finally:
        TREE.clean()


def refresh(regression: Regression, clean: pathlib.Path, patched: pathlib.Path, salts: int) -> str | None:
    """Gives the capsule the first schedule with which both builds do what they must. Returns a complaint, or None."""
    for salt in range(salts + 1):
        if complaint_of_patched(replay(patched, regression.capsule, "--salt", salt), regression.signature):
            continue
        report = replay(clean, regression.capsule, "--salt", salt)
        if complaint := complaint_of_clean(report, []):
            return f"with --salt {salt} it {complaint}"
        if complaint_of_clean(report, regression.probes) is None:
            if salt != 0:
                fresh = regression.capsule.with_suffix(".new")
                replay(patched, regression.capsule, "--salt", salt, "--capsule", fresh)
                fresh.replace(regression.capsule)
            return None
    return f"none of {salts} other schedules shows the bug"


def verdict(complain, regression):
    try:
        complaint = complain(regression)
    except Failure as failure:
        complaint = str(failure).splitlines()[0]
    if complaint is not None:  # At once, because ci/nightly may stop this script.
        say(f"FAILED {regression.name}: {complaint}")
    return "ok" if complaint is None else f"FAILED: {complaint}"


def main():
    parser = argparse.ArgumentParser(prog="ci/regressions", description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--only", default="", help="those whose names contain one of these words, comma-separated")
    parser.add_argument("--clean-only", action="store_true", help="do not build with the bugs put back")
    parser.add_argument("--minutes", type=float, default=math.inf, help="begin no further build with a bug after this")
    parser.add_argument("--day", type=int, default=0, help="each day starts at another regression")
    parser.add_argument("--refresh", type=int, default=0, metavar="N",
                        help="first rewrite each capsule that shows nothing any more, with one of N other schedules")
    arguments = parser.parse_args()
    regressions = rotated(load(arguments.only), arguments.day)
    section("building")
    clean = build("release", "orrery-sim", quiet=True) / "orrery-sim"
    for one in regressions if arguments.refresh > 0 else ():
        if complaint := refresh(one, clean, build_patched(one, prepare_tree()), arguments.refresh):
            say(f"{one.name}: {complaint}")
    rows = {one: [one.name, verdict(lambda one: check_clean(one, clean), one), "not run"]
            for one in regressions}
    if regressions and not arguments.clean_only:
        tree = prepare_tree()
        for one in within(regressions, arguments.minutes * 60):
            rows[one][2] = verdict(lambda one: complaint_of_patched(replay(build_patched(one, tree), one.capsule), one.signature), one)
    if rows:
        say(table(["regression", "clean build", "with the bug"], list(rows.values())))
    bad = sum(cell.startswith("FAILED") for row in rows.values() for cell in row[1:])
    not_run = sum(row[2] == "not run" for row in rows.values())
    say(f"{len(regressions)} regressions, {bad} complaints" + (f"; {not_run} not run with their bug" if not_run else ""))
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(run_main("ci/regressions", main))
