"""Builds program_COMMIT/, a user's project that was written against the installed package of a release."""
import atexit
import functools
import os
import shutil
import subprocess
import tarfile
import tempfile
from pathlib import Path

from fixtures import DATA

# The names that a program linked against 0.2.0 or a later release loads.
LIBRARIES = ("liborrery.so.0.1", "liborrery_cluster.so.0.2")


class UserProgram:
    """Each form is built when it is first needed. The compiler and the linker's options come from $CXX and $LDFLAGS."""

    def __init__(self, commit: str, build: Path) -> None:
        self._commit, self._build, self._source = commit, build, DATA.parent / f"program_{commit}"

    @functools.cached_property
    def _folder(self) -> Path:
        folder = tempfile.mkdtemp(prefix="orrery_releases_")
        atexit.register(shutil.rmtree, folder)
        return Path(folder)

    def _run(self, *words: str | Path) -> None:
        subprocess.run(words, cwd=self._folder, check=True)

    @functools.cached_property
    def installed(self) -> Path:
        """The prefix into which the build's package is installed."""
        self._run("cmake", "--install", self._build, "--component", "package", "--prefix", "installed")
        return self._folder / "installed"

    @functools.cached_property
    def against_today(self) -> Path:
        """Built against the build's package, as its users would build it."""
        self._run("cmake", "-S", self._source, "-B", ".", f"-DCMAKE_PREFIX_PATH={self.installed}")
        self._run("cmake", "--build", ".")
        return self._folder / "program"

    def _compile_with_release_headers(self, source: str, output: str, *words: str | Path) -> Path:
        with tarfile.open(DATA / f"{self._commit}-headers.tar.xz") as archive:
            archive.extractall(self._folder / "headers")
        self._run(os.environ.get("CXX", "c++"), *os.environ.get("LDFLAGS", "").split(), "-std=c++20", "-Iheaders",
                  self._source / source, *words, "-o", output)
        return self._folder / output

    @functools.cached_property
    def against_release(self) -> Path:
        """Compiled with the release's headers, as if the build's libraries had been installed afterwards."""
        libraries = [next(self.installed.rglob(name)) for name in LIBRARIES]
        return self._compile_with_release_headers("program.cc", "old-program", *libraries, f"-Wl,-rpath,{libraries[0].parent}")

    @property
    def module_against_today(self) -> Path:
        """The project's simulation module, built against the build's package. Projects have one from release 0.4.0 on."""
        return self.against_today.with_name("libmodule.so")

    @functools.cached_property
    def module_against_release(self) -> Path:
        """The project's simulation module, compiled with the release's headers."""
        return self._compile_with_release_headers("module.cc", "old-module.so", "-shared", "-fPIC")
