"""What ci/size measures in the stores: rows, bytes read, memory and disk."""

import contextlib
import pathlib
import time
from collections.abc import Iterable, Iterator

from clusters import StoreProcesses
from common import wait_for
from nightly.size_verdict import Figures

MB = 1_000_000
REST_SECONDS = 2
REST_ROWS_PER_SECOND = 100
REST_PATIENCE_SECONDS = 900  # Only ends a hang.


def file_bytes(folder: pathlib.Path, patterns: Iterable[str] = ("*",)) -> int:
    total = 0
    for pattern in patterns:
        with contextlib.suppress(FileNotFoundError):
            for path in folder.rglob(pattern):
                with contextlib.suppress(FileNotFoundError):
                    total += path.stat().st_size
    return total


class Meter:
    """Adds its results to `figures`. Rows are those that a store asks of its engine, so compactions do not count."""

    def __init__(self, cluster: StoreProcesses, figures: Figures) -> None:
        self._cluster = cluster
        self._figures = figures

    def metrics(self, store: int) -> dict[str, float]:
        """Each metric is summed over its labels, and has no prefix."""
        sums: dict[str, float] = {}
        for line in self._cluster.page(store, "/metrics").decode().splitlines():
            if line.startswith("orrery_"):
                series, value = line.removeprefix("orrery_").rsplit(" ", 1)
                name = series.partition("{")[0]
                sums[name] = sums.get(name, 0) + float(value)
        return sums

    def table_bytes(self, stores: Iterable[int]) -> int:
        return sum(file_bytes(self._cluster.data(store), ("*.sst", "*.blob")) for store in stores)

    def note_peak(self, figure: str, value: float) -> None:
        self._figures[figure] = max(value, self._figures.get(figure, 0))

    def note_memory(self) -> None:
        """Must be called before a store ends."""
        for store in self._cluster.processes:
            self.note_peak("peak memory: MiB", self._cluster.peak_memory(store) / 2**20)

    def _rows(self) -> tuple[float, float]:
        """The rows that the running stores have read and written. The search for garbage runs when it likes, and is left out."""
        self._cluster.check_running()
        stores = [self.metrics(store) for store in self._cluster.processes]
        return (sum(each["rocksdb_read_steps"] - each["cleanup_read_rows_total"] for each in stores),
                sum(each["rocksdb_written_rows"] for each in stores))

    def await_rest(self) -> tuple[float, float]:
        """Returns the rows read and written once they hardly grow any more."""
        def rows_at_rest() -> tuple[float, float] | None:
            before = self._rows()
            time.sleep(REST_SECONDS)
            after = self._rows()
            return after if abs(sum(after) - sum(before)) <= REST_SECONDS * REST_ROWS_PER_SECOND else None

        rows: tuple[float, float] = wait_for("the stores come to rest", REST_PATIENCE_SECONDS, rows_at_rest)
        return rows

    @contextlib.contextmanager
    def counting(self, step: str) -> Iterator[None]:
        """Counts the rows of a step, and of the work that it leaves behind. The load must be paused, and no store may end."""
        read, written = self.await_rest()
        yield
        read_after, written_after = self.await_rest()
        self._figures[f"{step}: rows read"] = max(0, read_after - read)
        self._figures[f"{step}: rows written"] = written_after - written

    def bytes_read(self, store: int) -> int:
        """What its process has read from files, apart from the scrub and from RocksDB's threads for flushes and compactions."""
        def read_by(folder: pathlib.Path) -> int:
            return int((folder / "io").read_text().split()[1])

        process = pathlib.Path(f"/proc/{self._cluster.pid(store)}")
        background = int(self.metrics(store)["scrub_bytes_total"])
        for thread in (process / "task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                background += read_by(thread) if (thread / "comm").read_text().startswith("rocksdb:") else 0
        return read_by(process) - background
