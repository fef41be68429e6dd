"""Installs Kubernetes' programs, and runs commands as root."""

import os
import pathlib
import tempfile
from collections.abc import Sequence

import pinned
from common import BUILD, Failure, must

TOOLS = BUILD / "tools"
RUNTIME = ("containerd", "runc")


def as_root(command: Sequence[object]) -> list[object]:
    return list(command) if os.geteuid() == 0 else ["sudo", "--non-interactive", *command]


def container_runtime() -> pathlib.Path:
    """The folder into which the distribution's containerd and runc are unpacked."""
    folder = TOOLS / "containerd"
    if not folder.exists():
        TOOLS.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=TOOLS) as scratch:
            must(["apt-get", "download", *RUNTIME], "downloading containerd (`apt-get update` may help)", 600, cwd=scratch)
            for package in pathlib.Path(scratch).glob("*.deb"):
                must(["dpkg-deb", "--extract", package, f"{scratch}/root"], f"unpacking {package.name}")
            os.rename(f"{scratch}/root", folder)
    return folder


def install_all() -> list[pathlib.Path]:
    """The folders with the programs of the node."""
    kubelet, helm = pinned.from_conda_forge("kubelet"), pinned.find("helm")
    if not kubelet or not helm:
        raise Failure("Kubernetes and Helm come from conda-forge: install micromamba, and put it on the PATH")
    runtime = container_runtime()
    return [kubelet.parent, runtime / "usr" / "bin", runtime / "usr" / "sbin", helm.resolve().parent]
