"""Runs a command once on real files, and returns what a crash after each of its disk operations could have left.

The command waits after each operation (disk_steps.c) while the folder is read. As on the simulated disk, the content of a file is
durable once the file is synced, and its name once its directory is. A rename from one directory to another is atomic.
"""

import os
import re
import socket
import stat
import subprocess
from pathlib import Path
from typing import NamedTuple

from common import Failure, must, start, stop

TIMEOUT_S = 120
KILL, POWER_LOSS, TORN = "kill", "power loss", "power loss that keeps all names and half of each unsynced end"

Files = dict[str, bytes | None]  # By path. None is a directory, which comes before its entries.
Inodes = dict[int, bytes | dict[str, int]]


class Image(NamedTuple):
    crash: str  # KILL, POWER_LOSS or TORN.
    step: str  # The last operation, with its paths.
    files: Files

    def kind(self) -> tuple[str, str]:
        """Files whose names differ only in their numbers are of one kind."""
        return self.crash, re.sub(r"\d+", "", self.step)


class Recording(NamedTuple):
    steps: list[str]
    images: list[Image]  # Without equal ones.
    durable_end: Files  # After a power loss that follows the command's exit.


def write_files(files: Files, folder: Path) -> None:
    folder.mkdir()
    for name, content in files.items():
        if content is None:
            (folder / name).mkdir()
        else:
            (folder / name).write_bytes(content)


def read_files(folder: Path) -> Files:
    return {str(path.relative_to(folder)): path.read_bytes() if path.is_file() else None for path in sorted(folder.rglob("*"))}


class WatchedFolder:
    """The present and the durable state of a folder. All that it holds at first is durable."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.descriptors: dict[int, int] = {}  # While one is open, no other file gets its inode.
        self.present: Inodes = {}
        self.top = self.read(str(root))
        self.durable = dict(self.present)
        self.moves: list[tuple[int, str, int, str, int]] = []  # Not durable yet: from where, to where, and what.

    def close(self) -> None:
        for descriptor in self.descriptors.values():
            os.close(descriptor)

    def read(self, path: str) -> int:
        found = os.stat(path)  # noqa: PTH116 (It is called for every file after every operation.)
        inode = found.st_ino
        if inode not in self.descriptors:
            self.descriptors[inode] = os.open(path, os.O_RDONLY)
        if stat.S_ISDIR(found.st_mode):
            self.present[inode] = {name: self.read(f"{path}/{name}") for name in sorted(os.listdir(self.descriptors[inode]))}
        elif (content := os.pread(self.descriptors[inode], found.st_size, 0)) != self.present.get(inode):
            self.present[inode] = content  # Equal contents stay one object, which the images share.
        return inode

    def durable_entries(self, directory: int) -> dict[str, int]:
        entries = self.durable.get(directory, {})
        assert isinstance(entries, dict)
        self.durable[directory] = entries = dict(entries)
        return entries

    def follow(self, call: str, path: Path, other: Path) -> None:
        self.read(str(self.root))
        if call == "rename" and path.parent != other.parent:
            self.moves.append((path.parent.stat().st_ino, path.name, other.parent.stat().st_ino, other.name, other.stat().st_ino))
        if call not in ("fsync", "fdatasync") or not path.exists() or (synced := path.stat().st_ino) not in self.present:
            return
        for move in [move for move in self.moves if synced in (move[0], move[2])]:
            source, old_name, target, new_name, inode = move
            self.durable_entries(source).pop(old_name, None)
            self.durable_entries(target)[new_name] = inode
            self.moves.remove(move)
        self.durable[synced] = self.present[synced]

    def after(self, crash: str, directory: int | None = None, prefix: str = "") -> Files:
        entries = (self.durable if crash == POWER_LOSS else self.present).get(directory or self.top, {})
        assert isinstance(entries, dict)
        files: Files = {}
        for name, inode in entries.items():
            present, durable = self.present[inode], self.durable.get(inode, b"")
            if isinstance(present, dict):
                files |= {prefix + name: None} | self.after(crash, inode, f"{prefix}{name}/")
                continue
            assert isinstance(durable, bytes)
            if crash == TORN and len(present) > len(durable) and present.startswith(durable):
                files[prefix + name] = present[:(len(durable) + len(present)) // 2]
            else:
                files[prefix + name] = present if crash == KILL else durable
        return files


def record(command: list[str | Path], folder: Path) -> Recording:
    """Runs `command`, which must succeed, in `folder`. Leaves a library beside that."""
    library = folder.parent / "disk_steps.so"
    if not library.exists():
        must(["cc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("disk_steps.c")], "cc")
    folder = folder.resolve()
    watched = WatchedFolder(folder)
    steps: list[str] = []
    images: dict[frozenset[tuple[str, bytes | None]], Image] = {}
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    with ours, theirs:
        variables = {"LD_PRELOAD": str(library), "DISK_STEPS_SOCKET": str(theirs.fileno()),
                     "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
        process = start(command, cwd=folder, env=os.environ | variables, pass_fds=[theirs.fileno()], stdout=subprocess.DEVNULL,
                        stderr=subprocess.PIPE)
        theirs.close()
        ours.settimeout(TIMEOUT_S)
        try:
            while report := ours.recv(1 << 16):
                call, path, other, _ = os.fsdecode(report).split("\0")
                watched.follow(call, folder / path, folder / other)
                steps.append(f"{call} {path} {other}".replace(f"{folder}/", "").strip())
                for crash in (KILL, POWER_LOSS, TORN):
                    files = watched.after(crash)
                    images.setdefault(frozenset(files.items()), Image(crash, steps[-1], files))
                ours.send(b".")
            errors = process.communicate(timeout=TIMEOUT_S)[1]
            if process.returncode != 0:
                raise Failure(f"{command} exited with {process.returncode}: {errors!r}")
            return Recording(steps, list(images.values()), watched.after(POWER_LOSS))
        finally:
            stop(process)
            watched.close()
