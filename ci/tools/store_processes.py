"""A cluster whose stores are started and stopped one by one, each with a program of the caller's choice."""

import pathlib
import signal
import subprocess
import tempfile

from common import Failure, capture, free_ports, must, start, stop, wait_for

PATIENCE_SECONDS = 120


class StoreProcesses:
    """Every store holds the placement driver and serves every protocol. `settings` is appended to the cluster file."""

    def __init__(self, folder: pathlib.Path, count: int, settings: str) -> None:
        self.folder = folder
        self.config = folder / "cluster.toml"
        self.stores = list(range(1, count + 1))
        self._port = free_ports(5 * count)
        self._running: dict[int, subprocess.Popen[bytes]] = {}
        self.config.write_text("cluster_id = 7\n" + "".join(
            f'[[store]]\nid = {store}\naddress = "127.0.0.1:{self._port + store - 1}"\n'
            f'redis_address = "127.0.0.1:{self.redis_port(store)}"\n'
            f'status_address = "127.0.0.1:{self.status_port(store)}"\n'
            f'tikv_address = "127.0.0.1:{self.status_port(store) + count}"\n'
            f'pd_v2_address = "127.0.0.1:{self.status_port(store) + 2 * count}"\n'
            f'data_dir = "{folder}/store-{store}"\nroles = ["store", "pd"]\n'
            for store in self.stores) + settings)

    def redis_port(self, store: int) -> int:
        return self._port + len(self.stores) + store - 1

    def status_port(self, store: int) -> int:
        return self.redis_port(store) + len(self.stores)

    def signal(self, store: int, number: int) -> None:
        self._running[store].send_signal(number)

    def peak_memory(self, store: int) -> int:
        """The largest resident size of its process, in bytes."""
        status = pathlib.Path(f"/proc/{self._running[store].pid}/status").read_text()
        return int(status.split("VmHWM:")[1].split()[0]) << 10

    def log(self, store: int) -> pathlib.Path:
        return self.folder / f"store-{store}.log"

    def start(self, store: int, program: pathlib.Path, *words: str, env: dict[str, str] | None = None) -> None:
        with self.log(store).open("a") as log:
            command = [program, "store", "--config", self.config, "--id", store, *words]
            self._running[store] = start(command, stdout=log, stderr=log, env=env)

    def stop(self, store: int, kill: bool) -> None:
        """By SIGKILL, or by SIGTERM, after which the exit code must be 0."""
        self.check_running()
        process = self._running.pop(store)
        if kill:
            process.send_signal(signal.SIGKILL)
            process.wait()
        if stop(process, PATIENCE_SECONDS) != 0 and not kill:
            raise Failure(f"store {store} stopped with exit code {process.returncode}: see {self.log(store)}")

    def kill_all(self) -> None:
        while self._running:
            stop(self._running.popitem()[1], patience=0)

    def check_running(self) -> None:
        for store, process in self._running.items():
            if process.poll() is not None:
                raise Failure(f"store {store} ended by itself with exit code {process.returncode}: see {self.log(store)}")

    def await_serving(self, store: int) -> None:
        def serves() -> bool:
            self.check_running()
            return capture(["redis-cli", "-p", self.redis_port(store), "EXISTS", "probe"], 30).output.strip() == "0"

        wait_for(f"store {store} serves", PATIENCE_SECONDS, serves)

    def run(self, program: pathlib.Path, *words: object) -> str:
        """The output of a client command, which must succeed."""
        return str(must([program, *words, "--config", self.config, "--timeout", PATIENCE_SECONDS],
                        " ".join(map(str, ["orrery", *words])), 2 * PATIENCE_SECONDS))

    def redis(self, store: int, commands: list[str]) -> list[str]:
        """One line for each reply; an empty one for nil. Errors are replies too. Threads may call it at once."""
        with tempfile.TemporaryFile("w+", dir=self.folder) as given:
            given.write("\n".join(commands) + "\n")
            given.seek(0)
            output = must(["redis-cli", "-p", self.redis_port(store), "--csv"], "redis-cli", 2 * PATIENCE_SECONDS, stdin=given)
        return ["" if line == "NULL" else line.strip('"') for line in output.splitlines()]
