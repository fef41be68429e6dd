"""Runs the commands of the manual's page as they are written."""

import os
import re
import subprocess

from common import ROOT, Failure, capture, say
from kubernetes import layout
from kubernetes.cluster import PATIENCE_SECONDS, expect, kubectl
from manual import pages

PATH = ROOT / "docs" / "operate" / "kubernetes.md"
FOLDER = layout.WORK / "reader"  # Where the reader types.


def shell_blocks(text: str) -> dict[tuple[str, int], str]:
    """Each block by the heading above it and its position below that heading."""
    _, *parts = re.split(r"^##+ (.*)\n", text, flags=re.MULTILINE)
    return {(heading, number): code for heading, body in zip(parts[::2], parts[1::2], strict=True)
            for number, (_, code) in enumerate(pages.blocks(body, "sh"))}


def shell(code: str) -> str:
    """Runs commands in the reader's folder, and returns what they print. Each must succeed."""
    say("\n".join(f"$ {line}" for line in code.splitlines()))
    done = capture(["bash", "-euo", "pipefail", "-c", code], PATIENCE_SECONDS, cwd=FOLDER, stdin=subprocess.DEVNULL,
                   env={**os.environ, "IMAGE": layout.IMAGE})
    if done.exit_code != 0:
        say(done.output + done.errors)
        last = (done.errors.strip() or done.output.strip() or "no message").splitlines()[-1]
        raise Failure(f"the commands did not end within {PATIENCE_SECONDS} s" if done.exit_code is None else
                      f"a command has failed with exit code {done.exit_code}: {last}")
    return str(done.output)


def expect_refusal(command: str, job: str, words: str) -> None:
    """The command must fail, and the job's log must have these words."""
    shell(f"if {command}; then echo 'the command has succeeded' >&2; exit 1; fi")
    log = kubectl("logs", f"job/{job}")
    expect(words in log, f"the log of {job} does not name {words}: {log}")


class Page:
    def __init__(self) -> None:
        self.blocks = shell_blocks(PATH.read_text())
        self.not_run = set(self.blocks)

    def run(self, heading: str, number: int = 0, count: int = 1) -> str:
        """Runs `count` blocks in one shell."""
        places = [(heading, number + offset) for offset in range(count)]
        if places[-1] not in self.blocks:
            raise Failure(f"{PATH.name} has no block {number + count} under the heading {heading}")
        self.not_run -= set(places)
        return shell("\n".join(self.blocks[place] for place in places))
