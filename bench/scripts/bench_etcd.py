"""The etcd cluster that parts of ci/bench compare with."""

import json
import shutil
import subprocess
import time
import urllib.request
from typing import Self

from common import BUILD, ROOT, Failure, free_ports, fresh_folder, start, stop


class Etcd:
    """Three members. The load goes to the leader's endpoint, which suits etcd best: others would forward to it."""
    name = "etcd"

    def __init__(self) -> None:
        self.folder = fresh_folder(BUILD / "bench" / "etcd")
        first = free_ports(6)
        self.clients = [f"127.0.0.1:{first + i}" for i in range(3)]
        self.peers = [f"http://127.0.0.1:{first + 3 + i}" for i in range(3)]
        self.processes: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> Self:
        cluster = ",".join(f"m{i}={peer}" for i, peer in enumerate(self.peers))
        for i in range(3):
            command = [
                "etcd", "--name", f"m{i}", "--data-dir", self.folder / f"m{i}",
                "--listen-client-urls", f"http://{self.clients[i]}", "--advertise-client-urls", f"http://{self.clients[i]}",
                "--listen-peer-urls", self.peers[i], "--initial-advertise-peer-urls", self.peers[i],
                "--initial-cluster", cluster, "--initial-cluster-state", "new", "--initial-cluster-token", "orrery-bench",
                "--quota-backend-bytes", 8 << 30, "--log-level", "error", "--logger", "zap"]
            with open(self.folder / f"m{i}.log", "w") as log:
                self.processes.append(start(command, stdout=log, stderr=log))
        self.leader = self._await_leader()
        return self

    def _await_leader(self) -> str:
        deadline = time.monotonic() + 30
        while time.monotonic() < deadline:
            for client in self.clients:
                try:
                    request = urllib.request.Request(f"http://{client}/v3/maintenance/status", data=b"{}")
                    status = json.load(urllib.request.urlopen(request, timeout=2))
                    if status.get("leader", "0") == status["header"]["member_id"]:
                        return client
                except OSError:
                    continue
            time.sleep(0.2)
        raise Failure(f"etcd elected no leader within 30 s; see {self.folder.relative_to(ROOT)}/m0.log")

    def __exit__(self, *_: object) -> None:
        for process in self.processes:
            stop(process)
        shutil.rmtree(self.folder, ignore_errors=True)

    def where(self) -> list[object]:
        return ["--endpoints", self.leader]

    def pids(self) -> list[int]:
        return [process.pid for process in self.processes]

    def fsyncs(self) -> None:
        return None
