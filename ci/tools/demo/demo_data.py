"""The records of ci/demo, and `orrery kv load` running on them in the background."""

import contextlib
import pathlib
import random
import subprocess
import threading
import time

from clusters import DevCluster
from common import Failure, must, say, start, stop

PACKAGES_MIN = 1000
CONCURRENCY = 64


def count_packages(text: str) -> int:
    return ("\n" + text).count("\nPackage: ")


def debian_index(folder: pathlib.Path) -> str:
    """The packages this machine knows of. Without package lists they are fetched into `folder`, which needs no root."""
    text: str = must(["apt-cache", "dumpavail"], "apt-cache dumpavail", timeout=300, encoding="utf-8")
    if count_packages(text) < PACKAGES_MIN:
        say("this machine has no package lists: fetching them")
        (folder / "lists" / "partial").mkdir(parents=True)
        private = ["-o", f"Dir::State::Lists={folder / 'lists'}", "-o", f"Dir::Cache={folder}"]
        must(["apt-get", *private, "update", "-q"], "apt-get update", timeout=600)
        text = must(["apt-cache", *private, "dumpavail"], "apt-cache dumpavail", timeout=300, encoding="utf-8")
    if count_packages(text) < PACKAGES_MIN:
        raise Failure(f"apt knows only {count_packages(text)} packages: check the network and the sources in /etc/apt, "
                      "or run ci/demo --short, which needs neither")
    return text


def sample(text: str, count: int) -> str:
    """About `count` of the packages, evenly spread, and the essential ones, which the demo suggests looking up."""
    packages = text.strip("\n").split("\n\n")
    step = max(1, len(packages) // count)
    return "".join(f"{package}\n\n" for number, package in enumerate(packages)
                   if number % step == 0 or "\nEssential: yes" in package)


def generated_index(count: int) -> str:
    """Made-up packages in the same format."""
    draw = random.Random(1)
    return "".join(f"Package: demo{number:04}\nVersion: 1.{draw.randrange(20)}\nSection: misc\n"
                   f"Depends: python3, demo{draw.randrange(count):04}\nDescription: {draw.randbytes(300).hex()}\n\n"
                   for number in range(count))


class Load:
    """Reads from a pipe that stays open until finish(), so it cannot end before a store is killed, however fast the machine.

    `repeat`: go through the file again and again. Every pass is completed, because the last record of a key counts."""

    def __init__(self, cluster: DevCluster, path: pathlib.Path, repeat: bool = False, prefix: str = "") -> None:
        self.began = time.monotonic()
        self._process = start([cluster.orrery, "kv", "load", "-", "--config", cluster.config, "--concurrency", CONCURRENCY,
                               "--timeout", 120, "--prefix", prefix], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._under_way = threading.Event()
        self._finishing = threading.Event()
        threading.Thread(target=self._feed, args=(path.read_bytes() + b"\n", repeat), daemon=True).start()

    def _feed(self, text: bytes, repeat: bool) -> None:
        head, tail = len(text) // 3, len(text) - len(text) // 10
        # A broken pipe means that the load failed, which finish() reports.
        with contextlib.suppress(BrokenPipeError), self._process.stdin as pipe:
            last = False
            while not last:
                pipe.write(text[:head])
                self._under_way.set()
                pipe.write(text[head:tail])
                last = self._finishing.wait(0.2 if repeat else None)
                pipe.write(text[tail:])
        self._under_way.set()

    def await_under_way(self) -> None:
        """Until a third of the file has been read."""
        if not self._under_way.wait(600):
            raise Failure("orrery kv load has not read a third of its input after 600 s")
        if self._process.poll() is not None:
            raise Failure(f"orrery kv load ended early with exit code {self._process.returncode}")

    def finish(self) -> str:
        """Lets it end; returns its summary."""
        self._finishing.set()
        try:
            self._process.wait(600)
        except subprocess.TimeoutExpired:
            raise Failure("orrery kv load did not end within 600 s") from None
        if stop(self._process) != 0:
            raise Failure(f"orrery kv load failed with exit code {self._process.returncode}")
        return str(self._process.stdout.read(), "utf-8").strip()
