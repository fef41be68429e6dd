"""A cluster of real processes whose disks and clocks can be made to misbehave, without privileges (faulty_machine.c)."""

import contextlib
import os
import pathlib
import urllib.request
from collections.abc import Iterator

from common import must
from store_processes import PATIENCE_SECONDS, StoreProcesses


class FaultyCluster(StoreProcesses):
    def __init__(self, folder: pathlib.Path, program: pathlib.Path, settings: str, count: int = 3) -> None:
        super().__init__(folder, count, settings)
        self.program = program
        self._library = folder / "faulty_machine.so"
        must(["cc", "-shared", "-fPIC", "-O1", "-o", self._library, pathlib.Path(__file__).with_name("faulty_machine.c")], "cc")

    def data(self, store: int) -> pathlib.Path:
        return self.folder / f"store-{store}"

    def boot(self, store: int, *words: str) -> None:
        self.start(store, self.program, "--share", str(len(self.stores)), *words, env=os.environ | {
            "LD_PRELOAD": str(self._library), "ASAN_OPTIONS": "verify_asan_link_order=0",
            "ORRERY_FAULTS": str(self.folder / f"fault-{store}"), "ORRERY_FAULTS_DATA": str(self.data(store))})

    def found(self, *words: str) -> None:
        """Starts every store with `words`, and returns once the new cluster serves."""
        for store in self.stores:
            self.boot(store, "--new", *words)
        self.run(self.program, "ctl", "init", "--wait-for-all")

    def used_bytes(self, store: int) -> int:
        total = 0
        for path in self.data(store).rglob("*"):
            with contextlib.suppress(FileNotFoundError):
                total += path.stat().st_size if path.is_file() else 0
        return total

    def page(self, store: int, path: str) -> bytes:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://127.0.0.1:{self.status_port(store)}{path}", timeout=PATIENCE_SECONDS) as response:
            return bytes(response.read())

    @contextlib.contextmanager
    def fault(self, kind: str, numbers: dict[int, int]) -> Iterator[None]:
        """`kind` is hang, size or clock, with its number for each store that it hits."""
        paths = {store: self.folder / f"fault-{store}.{kind}" for store in numbers}
        for store, path in paths.items():
            path.write_text(f"{numbers[store]}\n")
        try:
            yield
        finally:
            for path in paths.values():
                path.unlink()
