"""Starts a module of ci/tools/ or bench/scripts/ as a program: run.py suite.test [ARGUMENT...]

The modules import each other by their names below these two folders, which Python finds only if the program starts here.
"""

import pathlib
import runpy
import sys

PYTHON_MIN = (3, 15)  # As in .python-version. This file must stay readable for older versions, so that it can refuse them.

if __name__ == "__main__":
    if sys.version_info < PYTHON_MIN:
        sys.exit(f"Orrery's scripts need Python {PYTHON_MIN[0]}.{PYTHON_MIN[1]} or later, but {sys.executable} is Python "
                 f"{sys.version_info[0]}.{sys.version_info[1]}. Put a newer python3 first on PATH.")
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench" / "scripts"))
    runpy.run_module(sys.argv.pop(1), run_name="__main__", alter_sys=True)
