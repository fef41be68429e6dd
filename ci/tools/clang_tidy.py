"""Runs clang-tidy on chosen files, and remembers which inputs were clean."""

import concurrent.futures
import hashlib
import json
import os
import pathlib
import re
import shlex

from common import BUILD, ROOT, Failure, capture, must

FOLDER = BUILD / "tidy"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "orrery" / "clang-tidy"
FINDING = re.compile(r"^(?P<path>.+?):(?P<position>\d+:\d+): (?P<level>warning|error): (?P<words>.* \[[\w.,-]+\])$", re.MULTILINE)
FLAGS = ["-xc++", "-std=c++20", "-w", "-I.", "-Ibuild/tidy/gen", "-Ibuild/tidy/embedded/include"]


def prepare() -> dict[str, list[str]]:
    """Generates the headers that sources include. Returns the -D and -I options of each source of the build."""
    must(["cmake", "--preset", "clang", "-B", FOLDER, "-DORRERY_PCH=OFF", "-DORRERY_UNITY=OFF"], "configuring for clang-tidy")
    targets = must(["ninja", "-C", FOLDER, "-t", "targets", "all"], "listing targets")
    must(["ninja", "-C", FOLDER, *re.findall(r"^(gen/\S+\.(?:h|inc)): ", targets, re.MULTILINE)], "generating headers")
    return {os.path.relpath(entry["file"], ROOT): [word for word in shlex.split(entry["command"]) if word[:2] in ("-D", "-I")]
            for entry in json.loads((FOLDER / "compile_commands.json").read_text())}


class Checker:
    """Reports on `files` (paths from the root) only, whatever they include."""

    def __init__(self, files: list[str], options: dict[str, list[str]]) -> None:
        self.files = set(files)
        self.options = options
        self.setup = [must(["clang-tidy", "--version"], "clang-tidy"), (ROOT / ".clang-tidy").read_text(),
                      pathlib.Path(__file__).read_text()]

    def flags(self, path: str) -> list[str]:
        return FLAGS + self.options.get(path, [])

    def inputs(self, path: str) -> set[str]:
        """The file and the project's headers that it includes."""
        rule = must(["clang++", *self.flags(path), "-MM", path], f"preprocessing {path}")
        return {os.path.relpath(ROOT / word, ROOT) for word in shlex.split(rule.replace("\\\n", " "))[1:]}

    def check(self, path: str, inputs: set[str]) -> set[str]:
        reported = sorted(inputs & self.files)
        digest = hashlib.sha256(repr([self.setup, reported, self.flags(path)]).replace(str(ROOT), "").encode())
        for name in sorted(inputs):
            digest.update((ROOT / name).read_bytes())
        known_clean = CACHE / digest.hexdigest()
        if known_clean.exists():
            return set()
        done = capture(["clang-tidy", "--quiet", f"--config-file={ROOT / '.clang-tidy'}", path, "--", *self.flags(path)], 900)
        found = set()
        for match in FINDING.finditer(done.output):
            place = os.path.relpath(ROOT / match["path"], ROOT)
            if place in reported or match["level"] == "error":
                found.add(f"{place}:{match['position']}: {match['words']}")
        if not found:
            if done.exit_code != 0:
                raise Failure(f"clang-tidy {path}: {(done.errors or done.output).strip()[-500:] or 'timed out'}")
            CACHE.mkdir(parents=True, exist_ok=True)
            known_clean.touch()
        return found

    def findings(self, jobs: int) -> list[str]:
        """Each finding once. A header is checked through the sources that include it, or else alone."""
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            sources = sorted(path for path in self.files if path.endswith(".cc"))
            inputs = list(pool.map(self.inputs, sources))
            headers = sorted(self.files.difference(*inputs))
            inputs += pool.map(self.inputs, headers)
            return sorted({line for found in pool.map(self.check, sources + headers, inputs) for line in found})
