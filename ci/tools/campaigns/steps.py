"""ci/campaign STEP: the steps of .github/workflows/campaign.yml. Each may run on another machine with the same system.

  prepare  builds orrery-sim and fetches the history, into build/campaign/input
  shard    runs one shard with that input, into build/campaign/shards
  merge    merges all shards there into build/campaign/report, and exits with the campaign's verdict

The history of each system is a folder of the branch campaign-history at the remote `origin`.
"""

import argparse
import os
import pathlib
import shutil

import mix
from campaigns import branch, markdown
from campaigns.failures import system
from common import BUILD, CPUS, ROOT, Failure, build, fresh_folder, run_main, say, scenario_names, start

WORK = BUILD / "campaign"
INPUT, SHARDS, REPORT, BRANCH_FILES = (WORK / name for name in ("input", "shards", "report", "branch"))
KNOWN_FAILURES = ("--known-failures", ROOT / "faults" / "known_failures.toml")
VERDICTS = (0, *range(10, 17))  # Any other exit code means that orrery-sim has refused its input, or has died.


def campaign_options(minutes: float, seeds: int) -> list[object]:
    """Of the project's own campaigns. One seed in ten runs in two processes with different memory. `seeds` 0 is no limit.

    A tenth of the minutes is kept for shrinking, and a twentieth for the last seeds and the reports."""
    shares = ",".join(f"{name}:{weight}" for name, weight in mix.weights(scenario_names()).items())
    return ["--scenarios", shares, "--scenarios-dir", ROOT / "workloads" / "scenarios", *KNOWN_FAILURES, "--jobs", CPUS,
            "--minutes", f"{0.85 * minutes:.2f}", "--shrink-minutes", f"{0.1 * minutes:.2f}", "--double-run-every", 10,
            "--seeds", seeds]


def fetch_history(may_be_new: bool) -> tuple[pathlib.Path, str | None]:
    """This system's folder, and the branch's commit."""
    commit = branch.fetch(BRANCH_FILES)
    history = BRANCH_FILES / system()
    if not history.exists() and not may_be_new:
        raise Failure(f"the branch {branch.BRANCH} has no history for {system()}: restore it or, for a first night, "
                      "give --new-history, which is the workflow's input new_history")
    history.mkdir(exist_ok=True)
    return history, commit


def simulator(*words: object) -> int:
    """Runs the program that `prepare` has built, and returns its verdict."""
    program = INPUT / "orrery-sim"
    if not program.exists():
        raise Failure(f"{program.relative_to(ROOT)} is missing: run `ci/campaign prepare`, and copy its folder here")
    program.chmod(0o755)  # GitHub's artifacts do not keep the mode.
    if (code := start([program, *words]).wait()) not in VERDICTS:
        raise Failure(f"orrery-sim {words[0]} gave no verdict (exit {code})")
    return int(code)


def prepare(arguments: argparse.Namespace) -> int:
    history, _ = fetch_history(arguments.new_history)
    program = build("release", "orrery-sim") / "orrery-sim"
    shutil.copy(program, fresh_folder(INPUT))
    shutil.copytree(history, INPUT / "history")
    fresh_folder(SHARDS)
    say(f"written: {INPUT.relative_to(ROOT)}")
    return 0


def shard(arguments: argparse.Namespace) -> int:
    """Failures are left for `merge` to judge."""
    out = SHARDS / arguments.shard.partition("/")[0]
    # `prepare` has refused a history that is missing by mistake.
    simulator("campaign", *campaign_options(arguments.minutes, arguments.seeds),
              "--run", arguments.run, "--shard", arguments.shard, "--history", INPUT / "history", "--new-history", "--out", out)
    return 0


def merge(arguments: argparse.Namespace) -> int:
    history, parent = fetch_history(arguments.new_history)
    SHARDS.mkdir(exist_ok=True)
    code = simulator("merge", SHARDS, "--history", history, *["--new-history"] * arguments.new_history, *KNOWN_FAILURES,
                     "--repository", ROOT, "--out", fresh_folder(REPORT))
    if not (REPORT / "report.txt").exists():  # No shard has left anything to save.
        return code
    report = (REPORT / "report.txt").read_text(errors="replace")
    shutil.copy(history / "index.html", REPORT / "history.html")
    if summary := os.environ.get("GITHUB_STEP_SUMMARY"):
        with open(summary, "a", encoding="utf-8") as file:
            file.write(markdown.block(report))
    if arguments.push:
        changed = branch.push(BRANCH_FILES, parent, f"{system()}: {report.splitlines()[0]}")
        say(f"the branch {branch.BRANCH} {'is updated' if changed else 'is unchanged'}")
    return code


def main() -> int:
    parser = argparse.ArgumentParser(prog="ci/campaign", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    steps = parser.add_subparsers(required=True, metavar="STEP")
    preparing, running, merging = (steps.add_parser(step.__name__) for step in (prepare, shard, merge))
    for subparser, step in ((preparing, prepare), (running, shard), (merging, merge)):
        subparser.set_defaults(step=step)
    for subparser in (preparing, merging):
        subparser.add_argument("--new-history", action="store_true", help="begin a history if this system has none")
    running.add_argument("shard", help="I/N, where I counts from 0")
    running.add_argument("--run", required=True, help="the same for all shards, and new each night; it chooses the seeds")
    running.add_argument("--minutes", type=float, required=True, help="shrinking included")
    running.add_argument("--seeds", type=int, default=0, help="of each scenario in all shards, at most (default: no limit)")
    merging.add_argument("--push", action="store_true", help="save the history in the branch")
    arguments = parser.parse_args()
    return int(arguments.step(arguments))


if __name__ == "__main__":
    run_main("ci/campaign", main)
