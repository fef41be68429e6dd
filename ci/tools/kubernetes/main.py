"""ci/kubernetes: tests the container file, the Helm chart and the campaigns' CronJob on a real Kubernetes with one node.

It builds the image on a base from debootstrap, starts Kubernetes in namespaces that have no link to the outside, and runs the
commands of docs/operate/kubernetes.md under load. It needs micromamba, and root or sudo without a password.
The logs of Kubernetes stay in build/kubernetes/work/logs.
"""

import argparse
import contextlib
import fcntl
import os
import pathlib
import shutil
import sys
from collections.abc import Iterator, Sequence

from common import BUILD, ROOT, Failure, choose, must, run_main, say, stage, start, stop, table, wait_for
from kubernetes import base_image, layout, package, tools
from kubernetes.suite import STEPS
from nightly.upgrade import RELEASES

FOLDER = BUILD / "kubernetes"
WORK, INPUT = FOLDER / "work", FOLDER / "input"


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="ci/kubernetes", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--list", action="store_true", help="only say what each step checks")
    parser.add_argument("--only", default="", metavar="STEP,...", help="run only these steps")
    parser.add_argument("--programs", type=pathlib.Path, metavar="DIR",
                        help="take orrery and orrery-sim from this folder, instead of building the Debian package")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--keep", action="store_true", help="stop at the first failure, and keep Kubernetes running until Ctrl-C")
    mode.add_argument("--attach", action="store_true",
                      help="run the steps on the Kubernetes that --keep keeps; its image changes only with --programs")
    mode.add_argument("--enter", nargs=argparse.REMAINDER, help="run a command, or a shell, where --keep's kubectl and helm work")
    if sys.argv[1:2] == ["--enter"]:  # argparse would take a `--` in the command for its own.
        return parser.parse_args([], argparse.Namespace(enter=sys.argv[2:]))
    return parser.parse_args()


def inside(command: Sequence[object]) -> list[object]:
    """The command as it is run in the namespaces."""
    first = (WORK / layout.PID_FILE.name).read_text()
    return tools.as_root(["nsenter", "--target", first, "--user", "--mount", "--net", "--pid", "--uts", "--ipc", "env", "-i",
                          f"--chdir={layout.WORK}", *(f"{name}={value}" for name, value in layout.ENVIRONMENT.items()), *command])


def make_inputs(programs: pathlib.Path | None) -> None:
    with stage("the package and the base image"):
        INPUT.mkdir(exist_ok=True)
        made = INPUT / layout.PACKAGE.name
        package.from_programs(programs.resolve(), made) if programs else package.from_release_build(made)
        shutil.copyfile(base_image.make_base(made), INPUT / layout.BASE.name)
        must(["git", "archive", "--output", INPUT / layout.EARLIER_CHART.name, RELEASES["0.4.0"], "deploy"], "git archive")


@contextlib.contextmanager
def kubernetes_running(programs: Sequence[pathlib.Path]) -> Iterator[None]:
    ready = WORK / layout.READY_FILE.name
    if ready.exists():
        start(tools.as_root(["rm", ready])).wait()  # A run that was killed has left it.
    holder = start(tools.as_root([layout.PYTHON, "-B", ROOT / "ci" / "tools" / "run.py", "kubernetes.namespaces", WORK, INPUT,
                                  *programs]))
    try:
        with stage("starting Kubernetes"):
            wait_for("Kubernetes", 1800, lambda: ready.exists() or holder.poll() is not None)
            if not ready.exists():
                raise Failure(f"Kubernetes did not start; its logs are in {(WORK / layout.LOGS.name).relative_to(ROOT)}")
        yield
    finally:
        stop(holder, patience=120)


def run_steps(only: str, stop_at_failure: bool) -> int:
    words = [only, *(["stop"] if stop_at_failure else [])]
    return int(start(inside([*layout.module_command("kubernetes.suite"), *words])).wait())


def main() -> int:
    arguments = parse_arguments()
    steps = choose(STEPS, lambda step: step.__name__, arguments.only, "step")
    if arguments.list:
        say(table(("step", "what it checks"), [(step.__name__, step.__doc__) for step in steps]))
        return 0
    os.umask(0o022)  # The namespaces' users must be able to read what is made here.
    FOLDER.mkdir(parents=True, exist_ok=True)
    with open(FOLDER / "lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            is_running = False
        except BlockingIOError:
            is_running = True
        if is_running != (arguments.attach or arguments.enter is not None):
            raise Failure("another run is using build/kubernetes: end it, or use --attach" if is_running else
                          "no Kubernetes is running: start one with --keep")
        if arguments.enter is not None:
            command = [str(word) for word in inside(arguments.enter or ["bash"])]
            os.execvp(command[0], command)
        if arguments.attach:
            if arguments.programs:
                make_inputs(arguments.programs)
            return run_steps(arguments.only, stop_at_failure=True)
        with stage("installing Kubernetes' programs"):
            programs = tools.install_all()
        make_inputs(arguments.programs)
        with kubernetes_running(programs):
            code = run_steps(arguments.only, arguments.keep)
            if arguments.keep:
                say("Kubernetes runs until Ctrl-C. In another terminal, use `ci/kubernetes --enter` or `ci/kubernetes --attach`.")
                wait_for("the end", float("inf"), lambda: not (WORK / layout.READY_FILE.name).exists())
            return code


if __name__ == "__main__":
    run_main("ci/kubernetes", main)
