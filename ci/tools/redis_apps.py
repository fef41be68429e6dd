"""Installs the libraries that the programs in tests/clients/redis_apps use, and runs those programs."""

import fcntl
import json
import os
import pathlib
import shutil
import subprocess
import sys
import threading
from typing import Self

from common import ROOT, Failure, capture, must, start, stop

APPS = ROOT / "tests" / "clients" / "redis_apps"
JOB_PROGRAMS = {"BullMQ": "jobs_bullmq.js", "Celery": "jobs_celery.py"}
DEBIAN_PROGRAMS = {"check_sidekiq.rb": "sidekiq", "check_exporter.py": "prometheus-redis-exporter"}
NODE_VERSION = 26
INSTALL_SECONDS = 600
STALL_SECONDS = 120


class Unavailable(Failure):
    """A toolchain or a package is missing, so that a test is skipped."""


class Libraries:
    """Installed in `folder` at their first use. ORRERY_REDIS_APPS names a folder that has venv/ and node_modules/ already."""

    def __init__(self, folder: pathlib.Path) -> None:
        self._ready = bool(os.environ.get("ORRERY_REDIS_APPS"))
        self._folder = pathlib.Path(os.environ["ORRERY_REDIS_APPS"]) if self._ready else folder / "redis_apps"
        self.environment = {**os.environ, "NODE_PATH": str(self._folder / "node_modules"),
                            "PYTHONPYCACHEPREFIX": str(folder / "pycache")}

    def command(self, name: str) -> list[object]:
        """What runs the file of that name in APPS. Raises Unavailable."""
        if name in DEBIAN_PROGRAMS and shutil.which(DEBIAN_PROGRAMS[name]) is None:
            raise Unavailable(f"{DEBIAN_PROGRAMS[name]} is not installed")
        path = APPS / name
        return [self._python() if path.suffix == ".py" else self._node() if path.suffix == ".js" else "ruby", path]

    def _python(self) -> pathlib.Path:
        venv = self._folder / "venv"
        lists = ["requirements.txt", "requirements-alone.txt"]
        pip: list[object] = [venv / "bin" / "python", "-m", "pip", "install", "-q"]
        self._install("python", lists, [[sys.executable, "-m", "venv", "--clear", venv], [*pip, "-r", lists[0]],
                                        [*pip, "--no-deps", "-r", lists[1]]])
        return venv / "bin" / "python"

    def _node(self) -> str:
        if shutil.which("node") is None or int(capture(["node", "--version"]).output[1:].split(".")[0]) < NODE_VERSION:
            raise Unavailable(f"there is no Node.js {NODE_VERSION} or later")
        self._install("node", ["package.json"], [["npm", "install", "--prefix", self._folder, "--no-package-lock", "--no-audit",
                                                  "--no-fund", "--ignore-scripts"]])
        return "node"

    def _install(self, language: str, lists: list[str], commands: list[list[object]]) -> None:
        if self._ready:
            return
        self._folder.mkdir(parents=True, exist_ok=True)
        with (self._folder / "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # Tests that run at the same time share the folder.
            self._install_locked(language, lists, commands)

    def _install_locked(self, language: str, lists: list[str], commands: list[list[object]]) -> None:
        marker = self._folder / f"{language}.installed"
        wanted = "".join((APPS / name).read_text() for name in lists)
        if marker.exists() and marker.read_text() == wanted:
            return
        for name in lists:
            shutil.copyfile(APPS / name, self._folder / name)
        try:
            for command in commands:
                must(command, f"installing the {language} packages", INSTALL_SECONDS, cwd=self._folder)
        except Failure as failure:
            raise Unavailable(str(failure)) from failure
        marker.write_text(wanted)


class JobProgram:
    """A producer and a worker of one job queue.

    The program's arguments are the addresses and a Sentinel service name; with an empty name it connects to the first address.
    Each line of its input is the number of jobs to have submitted. It keeps printing the number of finished jobs. When the input
    ends it awaits all jobs, checks their results and prints a JSON object: `verified` jobs and `repeated` runs.
    """

    def __init__(self, libraries: Libraries, queue: str, ports: list[int], service: str, log: pathlib.Path) -> None:
        command = [*libraries.command(JOB_PROGRAMS[queue]), ",".join(f"127.0.0.1:{port}" for port in ports), service]
        self.finished = 0
        self._queue, self._log = queue, log
        self._summary: dict[str, int] | None = None
        self._changed = threading.Condition()
        with log.open("w") as errors:
            self._process = start(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True,
                                  env=libraries.environment)
        threading.Thread(target=self._read, daemon=True).start()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        stop(self._process, patience=3)

    def submit_up_to(self, jobs: int) -> None:
        print(jobs, file=self._process.stdin, flush=True)

    def await_finished(self, jobs: int) -> None:
        with self._changed:
            while self.finished < jobs:
                self._await_progress()

    def verify(self) -> dict[str, int]:
        """The program's summary."""
        self._process.stdin.close()
        with self._changed:
            while self._summary is None or "verified" not in self._summary:
                self._await_progress()
            return self._summary

    def _await_progress(self) -> None:
        if self._summary is not None or not self._changed.wait(STALL_SECONDS):
            why = f"made no progress for {STALL_SECONDS} s" if self._summary is None else f"ended with {self._summary}"
            raise Failure(f"{self._queue} {why} after {self.finished} jobs:\n{self._log.read_text()[-3000:]}")

    def _read(self) -> None:
        summary = {}
        for line in self._process.stdout:
            if line.startswith("{"):
                summary = json.loads(line)
                break
            if line.strip().isdigit() and int(line) != self.finished:
                with self._changed:
                    self.finished = int(line)
                    self._changed.notify_all()
        with self._changed:
            self._summary = summary
            self._changed.notify_all()
