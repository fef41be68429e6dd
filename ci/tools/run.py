"""Starts a module of ci/tools/ or bench/scripts/ as a program: run.py suite.test [ARGUMENT...]

The modules import each other by their names below these two folders, which Python finds only if the program starts here.
"""

import pathlib
import runpy
import sys

if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "bench" / "scripts"))
    runpy.run_module(sys.argv.pop(1), run_name="__main__", alter_sys=True)
