"""Installs Kubernetes' programs, and runs commands as root."""

import os
import pathlib
from collections.abc import Sequence

import pinned
from common import Failure


def as_root(command: Sequence[object]) -> list[object]:
    return list(command) if os.geteuid() == 0 else ["sudo", "--non-interactive", *command]


def install_all() -> list[pathlib.Path]:
    """The folders with the programs of the node."""
    kubelet, helm = pinned.from_conda_forge("kubelet"), pinned.find("helm")
    if not kubelet or not helm:
        raise Failure("Kubernetes and Helm come from conda-forge: install micromamba, and put it on the PATH")
    runtime = pinned.from_distribution("containerd", "runc")
    return [kubelet.parent, runtime / "usr" / "bin", runtime / "usr" / "sbin", helm.resolve().parent]
