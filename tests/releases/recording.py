"""What the writers of release 0.2.0 and later share: they run a built checkout, and pack its data with what it read back."""
import argparse
import contextlib
import json
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from common import Failure
from fixtures import Site, reserve_addresses
from user_program import UserProgram
from write_fixtures import pack

# The writers' calendar is this far behind. Garbage collection and the sweeper then treat the data today as they will later,
# and no machine's clock is behind the backups, which a restore would refuse.
AGE_S = 3 * 365 * 24 * 3600


class Release:
    def __init__(self, version: str, commit: str, checkout: Path, work: Path) -> None:
        self.version, self.commit, self._build = version, commit, checkout / "build/release"
        self.user = UserProgram(commit, self._build)
        subprocess.run(["cc", "-shared", "-fPIC", "-o", work / "clock.so", checkout / "ci/tools/faulty_machine.c"], check=True)
        (work / "fault.clock").write_text(f"{-AGE_S}\n")
        self._past = {"LD_PRELOAD": str(work / "clock.so"), "ORRERY_FAULTS": str(work / "fault")}
        self.orrery = self.released("orrery")

    def released(self, name: str) -> Path:
        """A program of the checkout. Raises unless it was built from the unchanged commit."""
        line = subprocess.run([self._build / name, "--version"], capture_output=True, text=True, check=True).stdout
        if not line.startswith(f"{name} {self.version} (commit {self.commit}") or "dirty" in line:
            raise RuntimeError(f"{self._build} is not a build of release {self.version}: {line}")
        return self._build / name

    @contextlib.contextmanager
    def site(self, copy_of: Path | None = None) -> Iterator[Site]:
        """A new one lies in the past."""
        with tempfile.TemporaryDirectory() as folder:
            site = Site(Path(folder), self.orrery, self.user.against_today)
            if copy_of:
                shutil.copytree(copy_of, folder, dirs_exist_ok=True)
            else:
                site.environment |= self._past
            try:
                yield site
            finally:
                site.stop()

    @contextlib.contextmanager
    def fixed_folder(self) -> Iterator[Path]:
        """An empty folder whose path is the same on every machine, for files whose absolute path ends up in the data."""
        home = Path(f"/tmp/orrery-{self.version}")
        home.mkdir()
        try:
            yield home
        finally:
            shutil.rmtree(home)

    def kill_embedded(self, site: Site) -> None:
        """Leaves in the site what the program's mode embedded-kill writes. The database's backups record its path."""
        with self.fixed_folder() as home:
            site.client("embedded-kill", str(home / "embedded"), -signal.SIGKILL)
            shutil.copytree(home, site.folder, dirs_exist_ok=True)

    def save(self, name: str, folder: Path, **readers: Callable[[Site], dict[str, Any]]) -> None:
        for part, read in readers.items():
            with self.site(folder) as copy:
                (folder / f"{part}.json").write_text(json.dumps(read(copy), indent=1))
        pack(f"{self.commit}-{name}", folder, folder.rglob("*"))

    def save_headers(self) -> None:
        headers = self.user.installed / "include"
        pack(f"{self.commit}-headers", headers, headers.rglob("*"))


def record(version: str, commit: str, writers: Sequence[Callable[[Release], None]]) -> None:
    """The main function of a writer."""
    by_name = {writer.__name__.removeprefix("write_"): writer for writer in writers}
    parser = argparse.ArgumentParser(description=f"Writes data/{commit}-*.tar.xz with release {version}.")
    parser.add_argument("checkout", type=Path,
                        help=f"of {commit}, with orrery, orrery-sim, orrery_package and orrery_client_package built")
    parser.add_argument("--only", action="append", choices=by_name, help="write the headers and this part; may be repeated")
    arguments = parser.parse_args()
    try:
        with tempfile.TemporaryDirectory() as work, reserve_addresses():
            release = Release(version, commit, arguments.checkout.resolve(), Path(work))
            release.save_headers()
            for name in arguments.only or by_name:
                by_name[name](release)
    except (Failure, OSError, RuntimeError, subprocess.SubprocessError) as error:
        sys.exit(f"write_{commit}: {error}")
