"""Runs the programs of any release on the data directories in one folder."""
import errno
import os
import signal
import socket
import subprocess
from pathlib import Path

import resp
from clusters import StoreProcesses, Table, cluster_file
from common import Failure, Finished, capture, start, stop, wait_for

DATA = Path(__file__).resolve().parent / "data"
# Stores keep each other's addresses in their data, so these are fixed (also in program.h). No other test uses this host.
HOST = "127.0.0.26"
PORT = 26000
REDIS_PORT = 26011
PD_PORT = 26021
TIMEOUT_S = 120

REDIS_READS = ["GET string", "GET \0\xff", "GET large", "EXPIRETIME lasting", "HMGET hash a b", "LRANGE list 0 -1",
               "SORT set ALPHA", "ZRANGE sorted 0 -1 WITHSCORES", "XRANGE stream - +", "EXISTS deleted"]


def reserve_addresses() -> socket.socket:
    """Waits for other runs on this machine. The fixed addresses are the caller's until the result is closed."""
    holder = socket.socket()

    def bound() -> bool:
        try:
            holder.bind((HOST, PORT))
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
            return False
        return True

    wait_for(f"{HOST}:{PORT} is free", 600, bound)
    return holder


def redis(commands: list[str], store: int = 1) -> bytes:
    """The replies, as they were sent. `orrery redis` has the port of store 1."""
    with resp.Redis(REDIS_PORT + store - 1, wait=True, host=HOST) as connection:
        for command in [*commands, "QUIT"]:
            connection.send(*command.encode("latin-1").split(b" "))
        return bytes(connection.stream.read())


def configure(folder: Path, stores: str, settings: str, placement: bool) -> None:
    tables: dict[int, Table] = {i: {"address": f"{HOST}:{PORT + i}", "data_dir": f"store-{i}"} for i in map(int, stores)}
    if placement:
        for i, table in tables.items():
            table |= {"roles": ["store", "pd"], "redis_address": f"{HOST}:{REDIS_PORT + i - 1}"}
    (folder / "cluster.toml").write_text(cluster_file(tables, settings))


class StoredCluster(StoreProcesses):
    def write_config(self) -> None:
        """Keeps the file that is stored with the data."""


class Site:
    """A folder with cluster.toml and store-N/. Sets of stores are strings of digits.

    Programs run inside it and get relative paths, so that no path of the machine ends up in their data."""

    def __init__(self, folder: Path, orrery: Path, program: Path) -> None:
        self.folder, self.orrery, self.program = folder, orrery, program
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("ORRERY_")}
        self._cluster = StoredCluster(folder, orrery, count=0)

    def _run(self, words: list[str], code: int | None, variables: dict[str, str]) -> Finished:
        done = capture(words, TIMEOUT_S, cwd=self.folder, env=self.environment | variables)
        if done.exit_code is None or code not in (None, done.exit_code):
            logs = "".join(log.read_text(errors="replace")[-1000:] for log in self.folder.glob("*.out"))
            raise Failure(f"{words} exited with {done.exit_code}, not {code}:\n{done.output}{done.errors}{logs}")
        return done

    def run(self, line: str, code: int | None = 0, variables: dict[str, str] | None = None) -> Finished:
        return self._run([str(self.orrery), *line.split()], code, variables or {})

    def client(self, mode: str, where: str, code: int = 0) -> str:
        return str(self._run([str(self.program), mode, where], code, {}).output)

    def spawn(self, name: str, line: str) -> None:
        with (self.folder / f"{name}.out").open("a") as log:
            self.processes[name] = start([self.orrery, *line.split()], cwd=self.folder, env=self.environment, stdout=log,
                                         stderr=log)

    def start(self, stores: str, flags: str = "", variables: dict[str, str] | None = None) -> None:
        for i in stores:
            self.processes[i] = self._cluster.start(
                int(i), "--address", f"{HOST}:{PORT + int(i)}", "--data-dir", f"store-{i}", *flags.split(), config="cluster.toml",
                log=self.folder / f"{i}.out", cwd=self.folder, env=self.environment | (variables or {}))

    def start_redis(self) -> None:
        self.spawn("r", f"redis --dir redis --address {HOST} --port {REDIS_PORT}")

    def send(self, number: signal.Signals, names: str) -> None:
        for name in names:
            self.processes[name].send_signal(number)

    def stop(self, number: signal.Signals = signal.SIGKILL, names: str = "") -> None:
        names = names or "".join(self.processes)
        self.send(number, names)
        for name in names:
            self.processes[name].wait(TIMEOUT_S)
            stop(self.processes.pop(name))
