"""ci/replay ID|CAPSULE [--debug]: replays a campaign's failure on the build that recorded it. Your checkout stays as it is.

It looks for the id in the history of ci/nightly, and then in the branch campaign-history. It uses a program of the recorded
commit on the PATH or in build/, or else downloads the night's program with `gh`, or else builds the commit in build/replay.
The exit code is that of `orrery-sim replay`: the failure's own if it occurs again, and 16 if it does not.
"""

import argparse
import dataclasses
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
import tomllib
from collections.abc import Iterator

from campaigns import branch
from campaigns.failures import FILE, ID, Entry, histories_in, read_failures, system
from common import BUILD, ROOT, Failure, Worktree, build, capture, must, run_main, say
from nightly.campaign import LEDGER

WORK = BUILD / "replay"
TREE = Worktree(WORK / "tree")
PROGRAM = "orrery-sim"
DOWNLOAD_SECONDS = 600


@dataclasses.dataclass(frozen=True)
class Recorded:
    """A failing run: a capsule, or else a scenario and a seed."""
    commit: str
    patch: str  # A hash of the changes that were not committed, or empty.
    capsule: pathlib.Path | None
    scenario: str = ""
    seed: str = ""
    run: str = ""  # The workflow's run that has its program for this system, or empty.
    crash_at: str = ""  # The step at which a sweep crashed the seed, or empty.


def from_capsule(path: pathlib.Path) -> Recorded:
    try:
        recorded = tomllib.loads(path.read_text())["build"]
        return Recorded(str(recorded["commit"]), recorded.get("patch", ""), path.resolve())
    except (ValueError, KeyError, TypeError) as error:
        raise Failure(f"{path} is no capsule that names its build: {error}") from error


def from_entry(entry: Entry, history: pathlib.Path) -> Recorded:
    """The command that an example records is never run, because a history is only data."""
    if not entry["examples"]:
        raise Failure(f"{entry['id']} comes from a ledger, which keeps no runs: wait until a campaign finds it again")
    example = entry["examples"][0]
    if example["served"] and not example["capsule"]:
        raise Failure(f"{entry['id']} failed under `serve`, and has no recording: {history / FILE} has its command")
    run = example["run"].partition("-")[0]  # The attempt of a night that was run again follows a dash.
    is_ours = history == WORK / "branch" / system() and run.isdecimal()
    return Recorded(example["build"]["commit"], example["build"]["patch"],
                    history / example["capsule"] if example["capsule"] else None, example["scenario"], str(example["seed"]),
                    run if is_ours else "", example.get("crash_at", ""))


def usual_histories() -> Iterator[pathlib.Path]:
    """The branch is fetched only if it is needed."""
    if (LEDGER / FILE).exists():
        yield LEDGER
    branch.fetch(WORK / "branch")
    yield from histories_in(WORK / "branch")


def find(name: str, history: pathlib.Path | None) -> Recorded:
    if pathlib.Path(name).is_file():
        return from_capsule(pathlib.Path(name))
    if not ID.fullmatch(name):
        raise Failure(f"{name} is neither a file nor the id of a failure, which has eight hexadecimal digits")
    for folder in [history.resolve()] if history else usual_histories():
        if entry := read_failures(folder).get(name):
            say(f"{name} is {entry['state']} in {folder}")
            return from_entry(entry, folder)
    raise Failure(f"{history} has no failure {name}" if history else
                  f"neither {LEDGER.relative_to(ROOT)} nor the branch {branch.BRANCH} has a failure {name}: give --history")


def is_build_of(program: pathlib.Path, recorded: Recorded) -> bool:
    """Uncommitted changes are not compared here. The program itself says if they differ."""
    wanted = f"(commit {recorded.commit[:12]}{'-dirty' if recorded.patch else ''},"
    return os.access(program, os.X_OK) and wanted in capture([program, "--version"], 60).output


def check_out(commit: str) -> pathlib.Path:
    if not re.fullmatch(r"[0-9a-f]{40,64}", commit):
        raise Failure(f"the recorded build names no commit, but {commit!r}: replay the capsule with the program that wrote it")
    if capture(["git", "cat-file", "-e", f"{commit}^{{commit}}"]).exit_code != 0:
        must(["git", "fetch", "-q", "--no-tags", "--no-write-fetch-head", branch.REMOTE, commit],
             f"the recorded commit {commit[:12]} is not in this repository; fetching it")
    TREE.check_out(commit)
    return pathlib.Path(TREE.path)


def download(recorded: Recorded, target: pathlib.Path) -> bool:
    if not recorded.run or not shutil.which("gh"):
        return False
    with tempfile.TemporaryDirectory(dir=WORK) as folder:
        done = capture(["gh", "run", "download", recorded.run, "--name", f"input-{system()}", "--dir", folder], DOWNLOAD_SECONDS)
        program = pathlib.Path(folder, PROGRAM)
        if done.exit_code == 0 and program.exists():
            program.chmod(0o755)
            if is_build_of(program, recorded):
                program.replace(target)
                return True
    say(f"the program of run {recorded.run} is not to be had: {(done.errors.splitlines() or ['it does not run here'])[0]}")
    return False


def program_for(recorded: Recorded, debug: bool) -> tuple[pathlib.Path, pathlib.Path]:
    """The program, and the folder to run it in, where gdb finds its sources."""
    downloaded = WORK / PROGRAM
    if not debug:
        on_path = [pathlib.Path(found).resolve()] if (found := shutil.which(PROGRAM)) else []
        for program in (*on_path, BUILD / "release" / PROGRAM, downloaded, BUILD / "quick" / PROGRAM):
            if is_build_of(program, recorded):
                return program, pathlib.Path.cwd()
    if subprocess.run([ROOT / "ci" / "deps", *["test"] * debug], check=False).returncode != 0:  # sudo needs the terminal.
        raise Failure("installing packages failed")
    WORK.mkdir(parents=True, exist_ok=True)
    if not debug and download(recorded, downloaded):
        return downloaded, pathlib.Path.cwd()
    if recorded.patch:
        say("the recorded build had uncommitted changes, which git cannot give back, so the run may differ")
    tree = check_out(recorded.commit)
    say(f"building commit {recorded.commit[:12]} in {tree.relative_to(ROOT)}; the first time takes a while")
    # Nobody edits this tree, so batches of sources only make its build quicker.
    folder = build("dev" if debug else "release", PROGRAM, source=tree, options=["-DORRERY_UNITY=ON"])
    return folder / PROGRAM, tree if debug else pathlib.Path.cwd()


def main() -> None:
    parser = argparse.ArgumentParser(prog="ci/replay", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("failure", metavar="ID|CAPSULE")
    parser.add_argument("--debug", action="store_true", help="build the preset `dev`, and stop in gdb at the violation")
    parser.add_argument("--history", type=pathlib.Path, help="look for the id in this folder only")
    arguments = parser.parse_args()
    recorded = find(arguments.failure, arguments.history)
    program, folder = program_for(recorded, arguments.debug)
    if recorded.capsule:
        verb, run = "replay", [str(recorded.capsule)]
    else:
        scenarios = check_out(recorded.commit) / "workloads" / "scenarios"
        verb, run = "run", [f"--scenario={recorded.scenario}", f"--seed={recorded.seed}", f"--scenarios-dir={scenarios}"]
        run += [f"--crash-at={recorded.crash_at}"] if recorded.crash_at else []
    command = [str(program), "explain", *run, "--break-at", "violation"] if arguments.debug else [str(program), verb, *run]
    say("$ " + shlex.join(command))
    os.chdir(folder)
    os.execv(program, command)  # So that gdb gets the terminal, and Ctrl-C.


if __name__ == "__main__":
    run_main("ci/replay", main)
