"""Installs Kubernetes' programs into build/tools, and runs commands as root."""

import fcntl
import os
import pathlib
import shutil
import tempfile
from collections.abc import Sequence

from common import BUILD, Failure, must

TOOLS = BUILD / "tools"
HELM = "kubernetes-helm=3.19.0"
KUBERNETES = ("kubernetes-server=1.34.3", "kubernetes-node=1.34.3", "kubernetes-client=1.34.3", "etcd=3.4.16", "coredns=1.8.4")
RUNTIME = ("containerd", "runc")


def as_root(command: Sequence[object]) -> list[object]:
    return list(command) if os.geteuid() == 0 else ["sudo", "--non-interactive", *command]


def from_conda_forge(packages: Sequence[str]) -> pathlib.Path | None:
    """The prefix that holds the packages. None if they are missing, and so is micromamba."""
    prefix = TOOLS / packages[0].replace("=", "-")
    TOOLS.mkdir(parents=True, exist_ok=True)
    with open(TOOLS / f"{prefix.name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "complete").exists():
            if not shutil.which("micromamba"):
                return None
            shutil.rmtree(prefix, ignore_errors=True)
            must(["micromamba", "create", "-y", "-q", "-p", prefix, "--override-channels", "-c", "conda-forge", *packages],
                 f"installing {', '.join(packages)}", timeout=1200)
            (prefix / "complete").touch()
    return prefix


def helm() -> pathlib.Path | None:
    """The program from PATH or build/tools, where micromamba installs it if need be. None without either."""
    if found := shutil.which("helm"):
        return pathlib.Path(found)
    prefix = from_conda_forge([HELM])
    return prefix / "bin" / "helm" if prefix else None


def container_runtime() -> pathlib.Path:
    """The folder into which the distribution's containerd and runc are unpacked."""
    folder = TOOLS / "containerd"
    if not folder.exists():
        with tempfile.TemporaryDirectory(dir=TOOLS) as scratch:
            must(["apt-get", "download", *RUNTIME], "downloading containerd (`apt-get update` may help)", 600, cwd=scratch)
            for package in pathlib.Path(scratch).glob("*.deb"):
                must(["dpkg-deb", "--extract", package, f"{scratch}/root"], f"unpacking {package.name}")
            os.rename(f"{scratch}/root", folder)
    return folder


def install_all() -> list[pathlib.Path]:
    """The folders with the programs of the node."""
    kubernetes, helm_program = from_conda_forge(KUBERNETES), helm()
    if not kubernetes or not helm_program:
        raise Failure("Kubernetes and Helm come from conda-forge: install micromamba, and put it on the PATH")
    runtime = container_runtime()
    return [kubernetes / "bin", runtime / "usr" / "bin", runtime / "usr" / "sbin", helm_program.resolve().parent]
