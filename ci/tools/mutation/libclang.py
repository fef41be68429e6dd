"""Clang's Python bindings, and the options with which they parse the project's C++."""

import importlib.machinery
import importlib.util
import sys

from common import Failure, gcc_library_option, must

COMPILER = "clang++-22"
DEBIAN_PACKAGES = "/usr/lib/python3/dist-packages"


def _load_debians_bindings() -> None:
    """The bindings are pure Python. The folder stays off sys.path, because its other packages are for Debian's interpreter."""
    spec = importlib.machinery.PathFinder.find_spec("clang", [DEBIAN_PACKAGES])
    if spec is None:
        raise Failure("Clang's Python bindings are missing: install python3-clang-22, or name a Python that has them in "
                      "ORRERY_CLANG_PYTHON")
    sys.modules["clang"] = importlib.util.module_from_spec(spec)


if importlib.util.find_spec("clang") is None:
    _load_debians_bindings()

from clang import cindex as cindex  # type: ignore[import-not-found]  # noqa: E402


def options() -> list[str]:
    resources = must([COMPILER, "-print-resource-dir"], "asking Clang for its own headers").strip()
    return ["-std=c++23", f"-resource-dir={resources}", gcc_library_option()]
