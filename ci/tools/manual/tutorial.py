"""Runs the shell examples of a page in their order, as a reader would type them."""

import collections
import os
import pathlib
import re
import tempfile
from collections.abc import Iterator
from typing import NamedTuple

from clusters import PATIENCE_SECONDS
from common import ROOT, Failure, capture, free_ports
from manual import pages

DEV_PORT, DEV_PORT_COUNT = 7701, 210  # The default ports of `orrery dev`, which are moved to free ones.
LEFT_BY_THE_DEMO = ("orrery", "orrery-sim", "embedded/include")  # In build/quick. A page may use no other part of a build.
BUILDS = re.compile(r"\./ci/|cmake ")  # Such commands take minutes, and have tests of their own.
COMMAND = re.compile(r"^.*<<(\w+)\n(?:.*\n)*?\1$|^(?:.*\\\n)*.+", re.MULTILINE)
PROMPTED = re.compile(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", re.MULTILINE)
# Clients wait longer than by default, because the machine may be busy. redis-cli prints what it would print on a terminal.
PRELUDE = f"""
set -o pipefail
export GIT_CONFIG_GLOBAL=/dev/null GIT_{{AUTHOR,COMMITTER}}_NAME=reader GIT_{{AUTHOR,COMMITTER}}_EMAIL=reader@example.invalid
trap 'kill $(jobs -p) 2>/dev/null; wait' EXIT
orrery() {{ case $1 in kv | ctl) command orrery "$@" --timeout {PATIENCE_SECONDS} ;; *) command orrery "$@" ;; esac; }}
redis-cli() {{ command redis-cli --no-raw "$@"; }}
start_cluster() {{
  (exec "$@") > dev.log 2>&1 &
  until grep -qs '^try:' dev.log; do kill -0 $! 2>/dev/null || {{ cat dev.log; return 1; }}; sleep 0.05; done
}}
"""


class Step(NamedTuple):
    command: str
    shown: str | None  # The output, if the page shows it.


def steps(text: str) -> Iterator[Step]:
    for language, code in pages.blocks(text, "sh", "console"):
        if language == "sh":
            yield from (Step(found[0].partition(" # ")[0].strip(), None) for found in COMMAND.finditer(code))
        else:
            yield from (Step(command, shown.strip()) for command, shown in PROMPTED.findall(code))


def with_ports(command: str, first: int) -> str:
    """A cluster starts in the background, and the next command waits until it has printed its addresses."""
    if command.split()[:2] == ["orrery", "dev"]:
        return f"start_cluster {command.removesuffix('&')} --port {first}"
    return re.sub(r"\b7[789]\d\d\b", lambda port: str(int(port[0]) - DEV_PORT + first), command)


def follow(text: str, build: pathlib.Path, may_fail: str | None = None) -> dict[str, list[str]]:
    """The outputs of each command. Raises Failure if one fails, or prints something other than what the page shows.

    Commands that contain `may_fail` may also exit with 1."""
    chosen = [step for step in steps(text) if not BUILDS.match(step.command)]
    first = free_ports(DEV_PORT_COUNT)
    script = PRELUDE + "".join(f"{{ {with_ports(step.command, first)}\n}} > {at}.out 2> {at}.err\ncode=$?; echo $code\n"
                               f"[ $code -le {int(may_fail is not None and may_fail in step.command)} ] || exit 1\n"
                               for at, step in enumerate(chosen))
    outputs = collections.defaultdict(list)
    with tempfile.TemporaryDirectory(prefix="orrery_tutorial_") as name:
        folder = pathlib.Path(name)
        for shared in ("ci", "examples"):
            (folder / shared).symlink_to(ROOT / shared)
        (folder / "build" / "quick" / "embedded").mkdir(parents=True)
        for part in LEFT_BY_THE_DEMO:
            (folder / "build" / "quick" / part).symlink_to(build.resolve() / part)
        done = capture(["bash", "-c", script], 4 * PATIENCE_SECONDS, cwd=folder,
                       env={key: value for key, value in os.environ.items() if key != "ORRERY_CONFIG"})
        codes = done.output.split()
        for at, step in enumerate(chosen):
            if at == len(codes):
                raise Failure(f"`{step.command}` did not end: {done.errors}")
            output, errors = ((folder / f"{at}.{kind}").read_text(errors="replace").strip() for kind in ("out", "err"))
            if at == len(codes) - 1 and done.exit_code == 1:
                raise Failure(f"`{step.command}` exited with {codes[at]}: {output}\n{errors}")
            if step.shown is not None and output != step.shown:
                raise Failure(f"`{step.command}` printed {output!r}, but the page shows {step.shown!r}")
            outputs[step.command].append(f"{output}\n{errors}".strip())
    return dict(outputs)
