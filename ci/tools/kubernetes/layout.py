"""The paths, addresses and names that are used inside the namespaces."""

import pathlib
import sys

TOP = pathlib.Path("/run/orrery")
SOURCE = TOP / "source"  # The checkout.
PROGRAMS = TOP / "programs"  # It has a numbered folder for each folder of programs.
INPUT = TOP / "input"
WORK = TOP / "work"

# The running Python, without its links and its virtual environment. It has the same path inside and outside.
PYTHON_PREFIX = pathlib.Path(sys.base_prefix).resolve()
PYTHON = PYTHON_PREFIX / "bin" / f"python{sys.version_info.major}.{sys.version_info.minor}"

PACKAGE, BASE = INPUT / "orrery.deb", INPUT / "base.tar"
EARLIER_CHART = INPUT / "earlier.tar"  # The folder deploy of release 0.4.0.
LOGS = WORK / "logs"
UNPACKED = WORK / "unpacked"  # The package, for the clients.
VOLUMES = WORK / "volumes"
KUBECONFIG = WORK / "kubeconfig"
PID_FILE = WORK / "pid"  # The id that the first process has outside.
READY_FILE = WORK / "ready"

NODE = "node"
NODE_ADDRESS, PODS, SERVICES = "10.27.0.1", "10.27.0.0/24", "10.28.0.0/24"
IMAGE_REPOSITORY, IMAGE_TAG = "localhost/orrery", "test"
IMAGE, PAUSE_IMAGE = f"{IMAGE_REPOSITORY}:{IMAGE_TAG}", "localhost/pause:test"

PROGRAM_FOLDERS = 4
ENVIRONMENT = {
    "PATH": ":".join([f"{UNPACKED}/usr/bin", *(f"{PROGRAMS}/{number}" for number in range(PROGRAM_FOLDERS)),
                      "/usr/sbin:/usr/bin:/sbin:/bin"]),
    "HOME": str(WORK), "KUBECONFIG": str(KUBECONFIG), "LANG": "C.UTF-8", "PYTHONDONTWRITEBYTECODE": "1"}


def module_command(module: str) -> list[str]:
    return [str(PYTHON), str(SOURCE / "ci" / "tools" / "run.py"), module]
