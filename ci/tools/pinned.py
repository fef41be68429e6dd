"""Runs a script with the libraries of an entry of pinned.toml: run.py pinned ENTRY SCRIPT [ARGUMENT...]

An entry is installed into the user's cache at its first use, so all checkouts share it. Any number of processes may ask for it
at once: one installs it, and the others wait.
"""

import fcntl
import hashlib
import os
import pathlib
import shutil
import sys
import tomllib

from common import Failure, must

PINS: dict[str, dict[str, list[str]]] = tomllib.loads(pathlib.Path(__file__).with_suffix(".toml").read_text())
# It is not below orrery/, which the workflows save anew for every commit.
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "orrery-tools"
INSTALL_SECONDS = 1200


def python(entry: str) -> pathlib.Path:
    """An interpreter of the running version that has the entry's libraries."""
    return _environment(entry) / "bin" / "python"


def program(entry: str) -> pathlib.Path:
    """The program after which the entry is named."""
    if entry not in PINS["npm"]:
        return _environment(entry) / "bin" / entry
    folder = _folder_of(entry, PINS["npm"][entry])
    _install_once(folder, [["npm", "install", "--prefix", folder, "--ignore-scripts", "--no-audit", "--no-fund",
                            *PINS["npm"][entry]]])
    return folder / "node_modules" / ".bin" / entry


def from_conda_forge(entry: str) -> pathlib.Path | None:
    """The program after which the entry is named, in a folder with the entry's others. None if that would need micromamba, which
    is missing."""
    folder = _folder_of(entry, PINS["conda-forge"][entry])
    if not (folder / "complete").exists() and not shutil.which("micromamba"):
        return None
    _install_once(folder, [["micromamba", "create", "--yes", "--quiet", "--prefix", folder / "prefix", "--override-channels",
                            "--channel", "conda-forge", *PINS["conda-forge"][entry]]])
    return folder / "prefix" / "bin" / entry


def from_distribution(*packages: str) -> pathlib.Path:
    """The folder into which these packages of the system's distribution are unpacked. No service of theirs is started."""
    folder = _folder_of(packages[0], list(packages))
    unpack = 'for package in *.deb; do dpkg-deb --extract "$package" root; rm "$package"; done'
    try:
        _install_once(folder, [["apt-get", "download", *packages], ["sh", "-ec", unpack]])
    except Failure as failure:
        raise Failure(f"{failure} (`apt-get update` may help)") from failure
    return folder / "root"


def find(entry: str) -> pathlib.Path | None:
    """The program of that name on the PATH, or else the result of from_conda_forge."""
    found = shutil.which(entry)
    return pathlib.Path(found) if found else from_conda_forge(entry)


def _environment(entry: str) -> pathlib.Path:
    if entry not in PINS["pypi"]:
        raise Failure(f"pinned.toml has no Python packages called {entry}; there are: {', '.join(PINS['pypi'])}")
    # An environment works only with the interpreter that made it.
    folder = _folder_of(entry, [*PINS["pypi"][entry], os.path.realpath(sys.base_prefix), sys.version])
    # -I keeps a test's PYTHONPATH from hiding pip's own modules.
    pip: list[object] = [folder / "bin" / "python", "-I", "-m", "pip", "--disable-pip-version-check"]
    _install_once(folder, [[sys.executable, "-I", "-m", "venv", folder],
                           [*pip, "install", "--quiet", "--no-deps", "--only-binary", ":all:", *PINS["pypi"][entry]],
                           [*pip, "check"]])
    return folder


def _folder_of(entry: str, inputs: list[str]) -> pathlib.Path:
    return CACHE / f"{entry}-{hashlib.sha256(repr(inputs).encode()).hexdigest()[:12]}"


def _install_once(folder: pathlib.Path, commands: list[list[object]]) -> None:
    """Runs the commands that fill `folder`, unless they have all succeeded before."""
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(f"{folder}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if (folder / "complete").exists():
            return
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        for command in commands:
            # The command shares the lock, because it goes on writing if this process is killed.
            must(command, f"installing {folder}", INSTALL_SECONDS, cwd=folder, pass_fds=[lock.fileno()])
        (folder / "complete").touch()


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    try:
        interpreter = str(python(sys.argv[1]))
    except Failure as failure:
        sys.exit(str(failure))
    os.execv(interpreter, [interpreter, *sys.argv[2:]])
