"""Clusters of real processes on the loopback, for tests, benchmarks and demos.

StoreProcesses starts and stops each store itself, FaultyCluster adds faults of disks, links and clocks, and DevCluster leaves the
stores to `orrery dev`. All are context managers, take their ports from free_ports, and raise Failure.
"""

import abc
import contextlib
import json
import os
import pathlib
import re
import subprocess
import threading
import urllib.request
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Self

import resp
from common import ROOT, Failure, free_ports, must, program, start, stop, wait_for

PATIENCE_SECONDS = 120  # Only ends a hang.
SERVICES = ("redis_address", "status_address", "tikv_address", "pd_v2_address")
AnyPath = str | pathlib.Path
Table = dict[str, object]


def store_tables(count: int, services: Sequence[str], pd: bool) -> dict[int, Table]:
    """The [[store]] tables of stores 1 to `count`, with a free port for `address` and for each key in `services`."""
    keys = ["address", *services]
    first = free_ports(count * len(keys))
    return {store: {**{key: f"127.0.0.1:{first + count * at + store - 1}" for at, key in enumerate(keys)},
                    **({"roles": ["store", "pd"]} if pd else {})} for store in range(1, count + 1)}


def cluster_file(tables: Mapping[int, Table], settings: str = "", cluster_id: int = 7) -> str:
    """The text of a cluster file that ends with `settings`."""
    return f"cluster_id = {cluster_id}\n" + "".join(
        f"[[store]]\nid = {store}\n" + "".join(f"{key} = {json.dumps(value, default=str)}\n" for key, value in table.items())
        for store, table in tables.items()) + settings


class Cluster(abc.ABC):
    """What clients can do with a cluster, whoever runs its stores. Threads may call these methods at once."""

    def __init__(self, folder: AnyPath, orrery: AnyPath, count: int) -> None:
        self.folder = pathlib.Path(folder)
        self.orrery = pathlib.Path(orrery)
        self.config = self.folder / "cluster.toml"
        self.stores = list(range(1, count + 1))

    @abc.abstractmethod
    def pid(self, store: int) -> int: ...

    @abc.abstractmethod
    def redis_port(self, store: int) -> int: ...

    @abc.abstractmethod
    def status_port(self, store: int) -> int: ...

    def pids(self) -> list[int]:
        return [self.pid(store) for store in self.stores]

    def signal(self, store: int, number: int) -> None:
        os.kill(self.pid(store), number)

    def data(self, store: int) -> pathlib.Path:
        return self.folder / f"store-{store}"

    def used_bytes(self, store: int) -> int:
        total = 0
        for path in self.data(store).rglob("*"):
            with contextlib.suppress(FileNotFoundError):
                total += path.stat().st_size if path.is_file() else 0
        return total

    def memory(self, store: int, field: str = "VmRSS") -> int:
        """The resident size of its process, in bytes."""
        return int(pathlib.Path(f"/proc/{self.pid(store)}/status").read_text().split(f"{field}:")[1].split()[0]) << 10

    def peak_memory(self, store: int) -> int:
        return self.memory(store, "VmHWM")

    def run(self, *words: object, orrery: pathlib.Path | None = None, timeout: float = PATIENCE_SECONDS) -> str:
        """The output of a client command, which must succeed within `timeout` seconds."""
        return str(must([orrery or self.orrery, *words, "--config", self.config, "--timeout", timeout],
                        " ".join(map(str, ["orrery", *words])), timeout + PATIENCE_SECONDS))

    def ctl_text(self, *words: object, timeout: float = PATIENCE_SECONDS) -> str:
        return self.run("ctl", *words, timeout=timeout)

    def ctl(self, *words: object, timeout: float = PATIENCE_SECONDS) -> Any:
        """The JSON answer of `orrery ctl ...`."""
        return json.loads(self.ctl_text(*words, "-o", "json", timeout=timeout))

    def redis(self, store: int, commands: Iterable[resp.Command]) -> list[Any]:
        return resp.ask(self.redis_port(store), commands)

    def redis_addresses(self) -> str:
        return ",".join(f"127.0.0.1:{self.redis_port(store)}" for store in self.stores)

    def page(self, store: int, path: str) -> bytes:
        """From its status port."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{self.status_port(store)}{path}", timeout=PATIENCE_SECONDS) as response:
            return bytes(response.read())

    def await_regions(self) -> None:
        wait_for("every region has a leader", PATIENCE_SECONDS,
                 lambda: (rows := self.ctl("region", "list")) and all(row["leader"] for row in rows))

    def leader(self) -> Any:
        """The row of `ctl status` of the store that leads a cluster without a placement driver."""
        return wait_for("a store leads", PATIENCE_SECONDS,
                        lambda: next((row for row in self.ctl("status") if row.get("role") == "leader"), None))


class StoreProcesses(Cluster):
    """Writes the cluster file, which ends with `settings`, and starts nothing yet.

    Every store has the addresses in `services`, with `pd` holds the placement driver, and is started with `options`.
    For other shapes, change `tables` and call write_config."""

    def __init__(self, folder: AnyPath, orrery: AnyPath, count: int = 3, settings: str = "", *,
                 services: Sequence[str] = SERVICES, pd: bool = True, cluster_id: int = 7,
                 options: Sequence[object] = ()) -> None:
        super().__init__(folder, orrery, count)
        self.tables = {store: table | {"data_dir": self.data(store)}
                       for store, table in store_tables(count, services, pd).items()}
        self.settings = settings
        self.options = options
        self.cluster_id = cluster_id
        self.processes: dict[int, subprocess.Popen[bytes]] = {}  # The latest of each store that was not stopped.
        self._started: list[subprocess.Popen[bytes]] = []
        self.folder.mkdir(parents=True, exist_ok=True)
        self.write_config()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill_all()

    def write_config(self) -> None:
        self.config.write_text(cluster_file(self.tables, self.settings, self.cluster_id))

    def port(self, store: int, key: str = "address") -> int:
        return int(str(self.tables[store][key]).rsplit(":", 1)[1])

    def redis_port(self, store: int) -> int:
        return self.port(store, "redis_address")

    def status_port(self, store: int) -> int:
        return self.port(store, "status_address")

    def pid(self, store: int) -> int:
        return self.processes[store].pid

    def log(self, store: int) -> pathlib.Path:
        return self.folder / f"store-{store}.log"

    def start(self, store: int, *words: object, orrery: pathlib.Path | None = None, config: AnyPath | None = None,
              log: AnyPath | None = None, cwd: AnyPath = ROOT, env: Mapping[str, str] | None = None) -> subprocess.Popen[bytes]:
        """Does not wait. The store need not be in the cluster file."""
        with open(log or self.log(store), "a") as output:
            self.processes[store] = start([orrery or self.orrery, "store", "--config", config or self.config, "--id", store,
                                           *self.options, *words], stdout=output, stderr=output, cwd=cwd,
                                          env=env or self._environment(store))
        self._started.append(self.processes[store])
        return self.processes[store]

    def _environment(self, store: int) -> dict[str, str]:
        return dict(os.environ)

    def found(self, *words: object) -> Self:
        """Starts every store with `words`, and returns once the new cluster serves."""
        for store in self.stores:
            self.start(store, "--new", *words)
        self.run("ctl", "init", "--wait-for-all")
        return self

    def stop(self, store: int, kill: bool) -> None:
        """By SIGKILL, or by SIGTERM, after which the exit code must be 0."""
        self.check_running()
        process = self.processes.pop(store)
        if kill:
            process.kill()
            process.wait()
        if stop(process, PATIENCE_SECONDS) != 0 and not kill:
            raise Failure(f"store {store} stopped with exit code {process.returncode}: see {self.log(store)}")

    def kill_all(self) -> None:
        for process in self._started:
            process.kill()
        for process in self._started:
            stop(process)
        self._started.clear()
        self.processes.clear()

    def check_running(self) -> None:
        for store, process in self.processes.items():
            if process.poll() is not None:
                raise Failure(f"store {store} ended by itself with exit code {process.returncode}: see {self.log(store)}")

    def await_serving(self, store: int) -> None:
        """Until it answers a Redis read."""
        def serves() -> bool:
            self.check_running()
            return resp.answers(self.redis_port(store), "EXISTS probe", 0)

        wait_for(f"store {store} serves", PATIENCE_SECONDS, serves)


class FaultyCluster(StoreProcesses):
    """Its disks, links and clocks can be made to misbehave, without privileges (faulty_machine.c)."""

    def _environment(self, store: int) -> dict[str, str]:
        library = self.folder / "faulty_machine.so"
        if not library.exists():
            must(["cc", "-shared", "-fPIC", "-O1", "-o", library, pathlib.Path(__file__).with_name("faulty_machine.c")], "cc")
        return os.environ | {"LD_PRELOAD": str(library), "ASAN_OPTIONS": "verify_asan_link_order=0",
                             "ORRERY_FAULTS": str(self.folder / f"fault-{store}"), "ORRERY_FAULTS_DATA": str(self.data(store))}

    @contextlib.contextmanager
    def fault(self, kind: str, numbers: dict[int, int]) -> Iterator[None]:
        """`kind` is hang, slow, size, link or clock, with its number for each store that it hits."""
        paths = {store: self.folder / f"fault-{store}.{kind}" for store in numbers}
        for store, path in paths.items():
            path.write_text(f"{numbers[store]}\n")
        try:
            yield
        finally:
            for path in paths.values():
                path.unlink()


class DevCluster(Cluster):
    """`orrery dev` with the options `more`, which restarts stores that die. It runs within `with`, which may be entered again.

    `tikv` and `redis` say whether these clients are served. A cluster file that is already in the folder overrides all ports."""

    SPARE_PORTS = 4  # For stores that join by hand.

    def __init__(self, folder: AnyPath, stores: int = 3, orrery: AnyPath | None = None, more: Sequence[object] = (),
                 tikv: bool = False, redis: bool = False) -> None:
        super().__init__(folder, orrery or program("orrery"), stores)
        own, tikv_ports = 2 * stores + self.SPARE_PORTS, 4 * stores if tikv else 0
        # The first; those behind it are the stores', their status pages', and spare ones.
        self.port: int = free_ports(own + tikv_ports + (stores if redis else 0))
        self._redis_port = self.port + own + tikv_ports if redis else 0
        self._command = [self.orrery, "dev", "--stores", stores, "--dir", self.folder, "--port", self.port,
                         "--tikv-port", self.port + own if tikv else 0, "--redis-port", self._redis_port, *more]
        self.lines: list[str] = []  # What it has printed; "<end>" follows the last.
        self._changed = threading.Condition()

    def __enter__(self) -> Self:
        self.folder.mkdir(parents=True, exist_ok=True)
        self.lines = []
        self.process = start(self._command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
        threading.Thread(target=self._read, args=(self.process.stdout, self.lines), daemon=True).start()
        self.wait_line(r"^try:", PATIENCE_SECONDS, "the cluster did not come up")
        return self

    def __exit__(self, *_: object) -> None:
        self.process.terminate()  # It alone: it stops its stores itself.
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(PATIENCE_SECONDS)
        stop(self.process)

    def _read(self, output: Any, lines: list[str]) -> None:
        def add(line: str) -> None:
            with self._changed:
                lines.append(line)
                self._changed.notify_all()

        with output:
            for line in output:
                add(line.rstrip("\n"))
        add("<end>")

    def wait_line(self, pattern: str, seconds: float, complaint: str, after: int = 0) -> re.Match[str]:
        """The first line (from number `after` on) that matches; its match."""
        def find() -> re.Match[str] | None:
            return next(filter(None, (re.search(pattern, line) for line in self.lines[after:])), None)

        with self._changed:
            self._changed.wait_for(lambda: find() or "<end>" in self.lines, seconds)
            if found := find():
                return found
            raise Failure(f"{complaint}; `orrery dev` said:\n  " + "\n  ".join(self.lines[-10:]))

    def pd_for(self, kind: str) -> str:
        """Where TiKV's "transactional", "raw" or "API V2" clients find the placement driver."""
        return self.wait_line(rf"^PD for TiKV's {kind} clients: (.*)", PATIENCE_SECONDS, f"no address for {kind} clients")[1]

    def pid(self, store: int) -> int:
        return int((self.folder / f"store-{store}.pid").read_text())

    def redis_port(self, store: int) -> int:
        assert self._redis_port, "the cluster does not serve Redis"
        return self._redis_port + store - 1

    def status_port(self, store: int) -> int:
        return self.port + len(self.stores) + store - 1
