"""Holds the namespaces in which the node runs, until SIGTERM: run.py kubernetes.namespaces WORK INPUT PROGRAM_FOLDER...

It needs root only to map 65,536 ids. Inside, root is an unprivileged id of the machine, the network has no link to the
outside, and every mount and process ends with the first process.
"""

import contextlib
import ctypes
import os
import pathlib
import shutil
import signal
import socket
import sys
from typing import NoReturn

from common import ROOT, explain, say
from kubernetes import layout
from process_tree import descendants, end_with_parent

FIRST_ID = 200_000
NEW_MOUNTS, NEW_HOST_NAME, NEW_IPC, NEW_USERS, NEW_PIDS, NEW_NETWORK = (1 << bit for bit in (17, 26, 27, 28, 29, 30))
BIND, RECURSIVE, PRIVATE, SHARED = (1 << bit for bit in (12, 14, 18, 20))
LIBC = ctypes.CDLL(None, use_errno=True)


def unshare(flags: int) -> None:
    if LIBC.unshare(flags) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), "new namespaces, which a container must be allowed")


def mount(source: str, target: object, kind: str = "", flags: int = 0) -> None:
    if LIBC.mount(source.encode(), str(target).encode(), kind.encode(), ctypes.c_ulong(flags), None) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), f"{target} as a mount point")


def bring_into_reach(folder: pathlib.Path, descriptor: int) -> None:
    """Mounts an opened folder at its own path if that is hidden, or leads through a closed folder such as a home directory."""
    if os.access(folder, os.X_OK):
        return
    for parent in reversed(folder.parents):
        if parent.exists() and not os.access(parent, os.X_OK):
            mount("tmpfs", parent, "tmpfs")
    folder.mkdir(parents=True)
    mount(f"/proc/self/fd/{descriptor}", folder, flags=BIND | RECURSIVE)


def furnish(folders: dict[pathlib.Path, pathlib.Path]) -> None:
    """Becomes the namespace's root, and mounts the machine's `folders`, which are given by their paths inside."""
    opened = {inside: os.open(outside, os.O_PATH) for inside, outside in folders.items()}  # While their parents are in reach.
    python = os.open(layout.PYTHON_PREFIX, os.O_PATH)
    resolver = pathlib.Path("/etc/resolv.conf").resolve()
    os.setgroups([])
    os.setresgid(0, 0, 0)
    os.setresuid(0, 0, 0)
    os.umask(0o022)
    mount("none", "/", flags=RECURSIVE | PRIVATE)
    for folder in ("/run", "/var/lib", "/var/log"):
        mount("tmpfs", folder, "tmpfs")
    for inside, descriptor in opened.items():
        inside.mkdir(parents=True)
        mount(f"/proc/self/fd/{descriptor}", inside, flags=BIND | RECURSIVE)
    for folder in ("/tmp", "/var/tmp"):
        mount("tmpfs", folder, "tmpfs")
    bring_into_reach(layout.PYTHON_PREFIX, python)
    own_resolver = layout.TOP / "resolv.conf"
    own_resolver.write_text(f"nameserver {layout.NODE_ADDRESS}\nsearch cluster.local\noptions ndots:3\n")
    if resolver.is_relative_to("/run"):
        resolver.parent.mkdir(parents=True, exist_ok=True)
        resolver.touch()
    mount(str(own_resolver), resolver, flags=BIND)
    mount("none", "/", flags=RECURSIVE | SHARED)
    socket.sethostname(layout.NODE)
    os.chdir(layout.WORK)


def be_child(parent: socket.socket, folders: dict[pathlib.Path, pathlib.Path]) -> NoReturn:
    try:
        unshare(NEW_USERS | NEW_MOUNTS | NEW_NETWORK | NEW_HOST_NAME | NEW_IPC | NEW_PIDS)
        parent.send(b"x")
        parent.recv(1)
        furnish(folders)
        end_with_parent()  # Changing the ids would have cleared it.
        if first := os.fork():
            layout.PID_FILE.write_text(str(first))
            os.waitpid(first, 0)
        else:
            end_with_parent()
            mount("proc", "/proc", "proc")
            os.execvpe("catatonit", ["catatonit", "--", *layout.module_command("kubernetes.node")], layout.ENVIRONMENT)
    except OSError as error:
        say(explain(error))
    finally:
        os._exit(1)


def clear(work: pathlib.Path) -> None:
    """Leaves only the logs, and gives them to the owner of the folder above."""
    owner = work.parent.stat()
    for entry in work.iterdir():
        if entry.name != layout.LOGS.name:
            shutil.rmtree(entry) if entry.is_dir() and not entry.is_symlink() else entry.unlink()
    for path in (work, *work.rglob("*")):
        os.chown(path, owner.st_uid, owner.st_gid, follow_symlinks=False)


def main() -> None:
    work, inputs, *programs = map(pathlib.Path, sys.argv[1:])
    assert len(programs) == layout.PROGRAM_FOLDERS
    folders = {layout.SOURCE: ROOT, layout.WORK: work, layout.INPUT: inputs,
               **{layout.PROGRAMS / str(number): folder for number, folder in enumerate(programs)}}
    shutil.rmtree(work, ignore_errors=True)
    work.mkdir(mode=0o755)
    os.chown(work, FIRST_ID, FIRST_ID)
    end_with_parent()
    ours, theirs = socket.socketpair()
    if (child := os.fork()) == 0:
        be_child(theirs, folders)
    theirs.close()

    def end(*_: object) -> None:
        for process in descendants(child)[:1] or [child]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(process, signal.SIGKILL)

    signal.signal(signal.SIGTERM, end)
    if ours.recv(1):
        for name in ("uid_map", "gid_map"):
            pathlib.Path(f"/proc/{child}/{name}").write_text(f"0 {FIRST_ID} 65536\n")
        ours.send(b"x")
    os.waitpid(child, 0)
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    clear(work)


if __name__ == "__main__":
    main()
