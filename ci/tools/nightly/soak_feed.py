"""The part of ci/soak that follows a cluster's changes: into a copy, and into a backup location."""

import base64
import json
import pathlib
import random
import subprocess
from collections.abc import Iterable
from typing import Any

from clusters import PATIENCE_SECONDS, StoreProcesses
from common import Failure, start, stop, wait_for

Rows = dict[bytes, bytes]
STALL_SECONDS = 900  # Only ends a hang.
MOMENTS = 3


def field(line: dict[str, Any], name: str) -> bytes:
    return str(line[name]).encode() if name in line else base64.b64decode(line[f"{name}_base64"])


def fold(lines: Iterable[str]) -> Rows:
    """What the output of `orrery watch` leaves."""
    rows: Rows = {}
    for event in map(json.loads, lines):
        if event["op"] == "put":
            rows[field(event, "key")] = field(event, "value")
        elif event["op"] == "delete":
            rows.pop(field(event, "key"), None)
        elif event["op"] == "reset":
            begin, end = field(event, "key"), field(event, "end")
            rows = {key: value for key, value in rows.items() if key < begin or (end and key >= end)}
    return rows


def scan(cluster: StoreProcesses, *words: object) -> Rows:
    lines = cluster.run("kv", "scan", "--txn", "-o", "json", *words).splitlines()
    return {field(row, "key"): field(row, "value") for row in map(json.loads, lines)}


class Followers:
    """Runs `orrery watch` and `orrery backup follow` from now on. Neither may end by itself."""

    def __init__(self, cluster: StoreProcesses) -> None:
        self._cluster = cluster
        self._folder = cluster.folder
        self._location = self._folder / "changes"
        self._snapshots: dict[int, Rows] = {}
        self._seen = 0
        self._processes = {"follow": self._start("follow", "backup", "follow", self._location, "-o", "json")}
        wait_for("the first changes are stored", STALL_SECONDS, self._stored)
        self._processes["watch"] = self._start("watch", "watch", "--snapshot", "--cursor-file", self._folder / "cursor")
        wait_for("the feed has its snapshot", STALL_SECONDS, (self._folder / "cursor").exists)

    def _start(self, name: str, *words: object) -> subprocess.Popen[bytes]:
        with open(self._folder / f"{name}.jsonl", "w") as output, open(self._folder / f"{name}.log", "w") as errors:
            process: subprocess.Popen[bytes] = start(
                [self._cluster.orrery, *words, "--config", self._cluster.config, "--timeout", STALL_SECONDS], stdout=output,
                                                     stderr=errors)
        return process

    def _check_running(self) -> None:
        for name, process in self._processes.items():
            if process.poll() is not None:
                raise Failure(f"orrery {name} ended with exit code {process.returncode}: see {self._folder / name}.log")

    def _stored(self) -> int:
        self._check_running()
        lines = (self._folder / "follow.jsonl").read_text().split("\n")[:-1]
        return int(json.loads(lines[-1])["timestamp"]) if lines else 0

    def _cursor(self) -> int:
        return int((self._folder / "cursor").read_text().split(":")[1])

    def sample(self, draw: random.Random) -> None:
        """Keeps a snapshot read of the feed's present moment, so that each call's has the same chance to be restored."""
        self._check_running()
        self._seen += 1
        if draw.random() < MOMENTS / self._seen:
            if len(self._snapshots) == MOMENTS:
                del self._snapshots[draw.choice(list(self._snapshots))]
            moment = self._cursor()
            self._snapshots[moment] = scan(self._cluster, "--at", moment)

    def verify(self, program: pathlib.Path) -> str:
        """Ends them, and compares what they have made with the cluster. Leaves the restored moments, and a backup of them."""
        wait_for("the sampled moments are stored", PATIENCE_SECONDS, lambda: self._stored() >= max(self._snapshots))
        for process in self._processes.values():
            stop(process)
        rest = self._cluster.run("watch", "--cursor-file", self._folder / "cursor", "--until", "now")
        copy = fold((self._folder / "watch.jsonl").read_text().split("\n")[:-1] + rest.split("\n")[:-1])
        if copy != scan(self._cluster, "--at", self._cursor()):
            raise Failure(f"the copy from the feed, of {len(copy)} keys, differs from the cluster")
        with StoreProcesses(self._folder / "restored", program, 1, cluster_id=8).found() as target:
            for moment, snapshot in self._snapshots.items():
                target.run("restore", self._location, "--to", moment, "--raw-keys", "none", "--keyspace", "DEFAULT", "--as",
                           f"at-{moment}", "--temp-dir", self._folder, "--key-file", self._folder / "master.key",
                           timeout=STALL_SECONDS)
                if scan(target, "--keyspace", f"at-{moment}") != snapshot:
                    raise Failure(f"the restore to {moment} differs from the snapshot read, of {len(snapshot)} keys")
            target.run("backup", "create", target.folder / "backups")
        return f"a copy of {len(copy)} keys and {len(self._snapshots)} restored moments equal"
