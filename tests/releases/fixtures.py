"""Runs the programs of any release on the data directories in one folder."""
import errno
import os
import signal
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

DATA = Path(__file__).resolve().parent / "data"
# Stores keep each other's addresses in their data, so these are fixed (also in program.h). No other test uses this host.
HOST = "127.0.0.26"
PORT = 26000
REDIS_PORT = 26011
TIMEOUT_S = 120

REDIS_READS = ["GET string", "GET \0\xff", "GET large", "EXPIRETIME lasting", "HMGET hash a b", "LRANGE list 0 -1",
               "SORT set ALPHA", "ZRANGE sorted 0 -1 WITHSCORES", "XRANGE stream - +", "EXISTS deleted"]


def wait_until(condition: Callable[[], bool], what: str, seconds: float = TIMEOUT_S) -> None:
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise TimeoutError(f"waited {seconds} s for {what}")
        time.sleep(0.05)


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

    wait_until(bound, f"{HOST}:{PORT} to be free", 600)
    return holder


def redis(commands: list[str]) -> bytes:
    """The replies, as they were sent."""
    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((HOST, REDIS_PORT)) == 0

    wait_until(listens, "the Redis port")
    with socket.create_connection((HOST, REDIS_PORT), TIMEOUT_S) as connection, connection.makefile("rb") as replies:
        for command in [*commands, "QUIT"]:
            words = command.encode("latin-1").split(b" ")
            connection.sendall(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))
        return replies.read()


class Site:
    """A folder with cluster.toml and store-N/. Sets of stores are strings of digits."""

    def __init__(self, folder: Path, orrery: Path, program: Path) -> None:
        self.folder, self.orrery, self.program = folder, orrery, program
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("ORRERY_")}

    def _run(self, words: list[str], code: int | None, variables: dict[str, str]) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(words, cwd=self.folder, env=self.environment | variables, capture_output=True, text=True,
                              errors="replace", timeout=TIMEOUT_S, check=False)
        if code not in (None, done.returncode):
            logs = "".join(log.read_text(errors="replace")[-1000:] for log in self.folder.glob("*.out"))
            raise RuntimeError(f"{words} exited with {done.returncode}, not {code}:\n{done.stdout}{done.stderr}{logs}")
        return done

    def run(self, line: str, code: int | None = 0, variables: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
        return self._run([str(self.orrery), *line.split()], code, variables or {})

    def client(self, mode: str, where: str, code: int = 0) -> str:
        return self._run([str(self.program), mode, where], code, {}).stdout

    def spawn(self, name: str, line: str, variables: dict[str, str] | None = None) -> None:
        with (self.folder / f"{name}.out").open("a") as log:
            self.processes[name] = subprocess.Popen([self.orrery, *line.split()], cwd=self.folder, stdout=log, stderr=log,
                                                    env=self.environment | (variables or {}))

    def start(self, stores: str, flags: str = "", variables: dict[str, str] | None = None) -> None:
        for i in stores:
            self.spawn(i, f"store --id {i} --address {HOST}:{PORT + int(i)} --data-dir store-{i} {flags}", variables)

    def start_redis(self) -> None:
        self.spawn("r", f"redis --dir redis --address {HOST} --port {REDIS_PORT}")

    def send(self, number: signal.Signals, names: str) -> None:
        for name in names:
            self.processes[name].send_signal(number)

    def stop(self, number: signal.Signals = signal.SIGKILL, names: str = "") -> None:
        names = names or "".join(self.processes)
        self.send(number, names)
        for name in names:
            self.processes.pop(name).wait(TIMEOUT_S)
