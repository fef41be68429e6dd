"""For tests of the scripts in ci/: a small git repository that has them, and programs that stand in for outside ones."""

import json
import os
import pathlib
import sys

from common import Finished, capture, must
from suite.smoke_project import copy_scripts, write_files

IDENTITY = ("-c", "user.name=test", "-c", "user.email=test@example.invalid", "-c", "commit.gpgsign=false")
PROLOGUE = """import json, os, pathlib, sys
folder, words = pathlib.Path(__file__).parent, sys.argv[1:]
with open(folder / "calls", "a") as calls:
    print(json.dumps([os.path.basename(__file__), *words]), file=calls)
"""


class Project:
    """The checkout `folder`/project, whose first commit has `files`. Its remote `origin` is a bare repository beside it."""

    def __init__(self, folder: pathlib.Path, files: dict[str, str]) -> None:
        self.root, self.origin, self.programs = folder / "project", folder / "origin.git", folder / "bin"
        self.programs.mkdir()
        copy_scripts(self.root)
        self.git("init", "-q", "-b", "main")
        self.git("init", "-q", "--bare", "-b", "main", self.origin)
        self.git("remote", "add", "origin", self.origin)
        self.commit({".gitignore": "/build\n__pycache__/\n", **files})

    def git(self, *words: object) -> str:
        return str(must(["git", *IDENTITY, *words], f"git {words[0]}", cwd=self.root)).strip()

    def commit(self, files: dict[str, str], message: str = "a change") -> str:
        write_files(self.root, files)
        self.git("add", "-A")
        self.git("commit", "-q", "--allow-empty", "-m", message)
        return self.git("rev-parse", "HEAD")

    def stand_in(self, name: str, code: str = "") -> None:
        """Puts a Python program first on the scripts' PATH. `code` sees its arguments as `words`, and may write to `folder`."""
        (self.programs / name).write_text(f"#!{sys.executable} -S\n{PROLOGUE}{code}")
        (self.programs / name).chmod(0o755)

    def take_calls(self) -> list[list[str]]:
        """The commands that the stand-ins have been given since the last call."""
        path = self.programs / "calls"
        calls = [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []
        path.unlink(missing_ok=True)
        return calls

    def run(self, script: str, *words: object, **variables: str) -> Finished:
        """Runs ci/`script`, outside of any workflow that runs the test."""
        inherited = {name: value for name, value in os.environ.items() if not name.startswith(("GITHUB_", "ORRERY_", "CI"))}
        path = os.pathsep.join([str(self.programs), os.path.dirname(sys.executable), os.environ["PATH"]])
        return capture([self.root / "ci" / script, *words], 600, cwd=self.root, env=inherited | {"PATH": path} | variables)
