"""Runs clang-tidy on chosen files, and remembers which inputs were clean.

Most of clang-tidy's time goes into the headers of libraries, so sources are checked in batches. A batch is one file that
holds the text of its sources, since some checks look at the main file only. It is a filter: a source that it finds fault with
is checked again alone, and only that is reported. The static analyzer gains nothing from batches and takes most of the time
of a source, so it runs only on the sources that the caller names.
"""

import bisect
import concurrent.futures
import dataclasses
import hashlib
import itertools
import json
import math
import os
import pathlib
import re
import shlex
import sys
import tempfile
import time
from collections.abc import Collection, Iterable

from common import BUILD, ROOT, Failure, capture, gcc_library_option, must
from rotation import rotated

sys.path.append(str(ROOT / "cmake"))
import unity  # noqa: E402

FOLDER = BUILD / "tidy"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "orrery" / "clang-tidy"
FINDING = re.compile(r"^(?P<path>.+?):(?P<line>\d+):(?P<column>\d+): (?P<level>warning|error): (?P<words>.* \[[\w.,-]+\])$",
                     re.MULTILINE)
# A field's `= {}` says that a designated initializer may leave it out. The check has no option to judge only constructors.
OPTIONAL_FIELD = re.compile(r"^.* \[readability-redundant-member-init\]\n.*\{\};.*$", re.MULTILINE)
INCLUDE = re.compile(r'^\s*#\s*include\s*["<]([^">]+)[">]', re.MULTILINE)
INCLUDE_FOLDERS = [".", "build/tidy/gen", "build/tidy/gen/zones", "build/tidy/embedded/include"]
FLAGS = ["-xc++", "-std=c++23", "-w", "-ferror-limit=0", *(f"-I{folder}" for folder in INCLUDE_FOLDERS)]
PROGRAM = "clang-tidy-22"
PARSER_OPTIONS = ("-D", "-I", "-fno-access-control")
BATCH_LINES_MAX = 16000
ENTRY_POINTS = frozenset({"main", "LLVMFuzzerTestOneInput"})


@dataclasses.dataclass(frozen=True)
class Finding:
    path: str
    line: int
    column: int
    words: str

    def __str__(self) -> str:
        return f"{self.path}:{self.line}:{self.column}: {self.words}"


def prepare() -> dict[str, list[str]]:
    """Generates the headers that sources include. Returns the options that affect parsing, for each source of the build."""
    must(["cmake", "--preset", "clang", "-B", FOLDER, "-DORRERY_PCH=OFF", "-DORRERY_UNITY=OFF"], "configuring for clang-tidy")
    targets = must(["ninja", "-C", FOLDER, "-t", "targets", "all"], "listing targets")
    must(["ninja", "-C", FOLDER, *re.findall(r"^(gen/\S+\.(?:h|inc)): ", targets, re.MULTILINE)], "generating headers")
    return {os.path.relpath(entry["file"], ROOT):
            [word for word in shlex.split(entry["command"]) if word.startswith(PARSER_OPTIONS)]
            for entry in json.loads((FOLDER / "compile_commands.json").read_text())}


class Includes:
    """The project's files and what they include, each read once. An include counts whatever condition it stands under."""

    def __init__(self) -> None:
        self.digests: dict[str, bytes] = {}
        self._direct: dict[str, list[str]] = {}

    def _read(self, path: str) -> list[str]:
        if path not in self._direct:
            data = (ROOT / path).read_bytes()
            self.digests[path] = hashlib.sha256(data).digest()
            candidates = (os.path.normpath(os.path.join(folder, name)) for name in INCLUDE.findall(data.decode(errors="replace"))
                          for folder in (os.path.dirname(path), *INCLUDE_FOLDERS))
            self._direct[path] = [name for name in candidates if os.path.isfile(os.path.join(ROOT, name))]
        return self._direct[path]

    def closure(self, path: str) -> set[str]:
        """The file and all that it includes."""
        found, pending = {path}, [path]
        while pending:
            new = set(self._read(pending.pop())) - found
            found |= new
            pending += new
        return found


class Checker:
    """Reports on `files` (paths from the root) only, whatever they include. `analyzed`: those for the static analyzer."""

    def __init__(self, files: list[str], options: dict[str, list[str]], analyzed: Collection[str]) -> None:
        self.files = set(files)
        self.options = options
        self.analyzed = set(analyzed)
        self.not_begun: list[str] = []  # Sources for which findings() had no time.
        self.setup = [must([PROGRAM, "--version"], "clang-tidy").partition("Host CPU")[0],
                      (ROOT / ".clang-tidy").read_text(), pathlib.Path(__file__).read_text()]
        self.library = gcc_library_option()
        self.includes = Includes()
        self.inputs = {path: self.includes.closure(path) for path in sorted(self.files) if path.endswith(".cc")}
        # A header is checked through the sources that include it, or else on its own.
        self.inputs |= {path: self.includes.closure(path) for path in sorted(self.files.difference(*self.inputs.values()))}

    def flags(self, paths: Iterable[str]) -> list[str]:
        return [*FLAGS, self.library] + sorted({word for path in paths for word in self.options.get(path, [])})

    def marker(self, path: str, analyzed: bool) -> pathlib.Path:
        """Exists if these inputs were found clean."""
        inputs = sorted(self.inputs[path])
        key = [self.setup, analyzed, path, [name for name in inputs if name in self.files], self.flags([path])]
        digest = hashlib.sha256(repr(key).replace(str(ROOT), "").encode())
        digest.update(b"".join(self.includes.digests[name] for name in inputs))
        return CACHE / digest.hexdigest()

    def run(self, main: str, paths: list[str], analyzed: bool) -> set[Finding]:
        done = capture([PROGRAM, "--quiet", f"--config-file={ROOT / '.clang-tidy'}",
                        *([] if analyzed else ["--checks=-clang-analyzer-*"]), main, "--", *self.flags(paths)], 1800)
        found = set()
        for match in FINDING.finditer(OPTIONAL_FIELD.sub("", done.output)):
            place = os.path.relpath(ROOT / match["path"], ROOT)
            if place in self.files or place == main or match["level"] == "error":
                found.add(Finding(place, int(match["line"]), int(match["column"]), match["words"]))
        if not found and done.exit_code != 0:
            raise Failure(f"clang-tidy {' '.join(paths)}: {(done.errors or done.output).strip()[-500:] or 'timed out'}")
        return found

    def check_alone(self, path: str) -> set[Finding]:
        analyzed = path in self.analyzed
        found = self.run(path, [path], analyzed)
        if not found:
            for level in {False, analyzed}:
                self.marker(path, level).touch()
        return found

    def check_batch(self, batch: list[unity.Source]) -> set[Finding]:
        paths = [source.path for source in batch]
        if len(paths) == 1:
            return self.check_alone(paths[0])
        texts = [unity.isolated(source, number, (ROOT / source.path).read_text(encoding="utf-8"))
                 for number, source in enumerate(batch)]
        last_lines = list(itertools.accumulate(text.count("\n") for text in texts))
        with tempfile.NamedTemporaryFile("w", suffix=".cc", encoding="utf-8") as file:
            file.write("".join(texts))
            file.flush()
            main = os.path.relpath(file.name, ROOT)
            in_batch = self.run(main, paths, analyzed=False)
        places = {paths[min(bisect.bisect_left(last_lines, one.line), len(paths) - 1)] if one.path == main else one.path
                  for one in in_batch}
        # For a header, the first source that includes it; for one of a library, any source.
        suspects = {next((path for path in paths if place in self.inputs[path]), paths[0]) for place in places}
        found = set().union(*map(self.check_alone, sorted(suspects)))
        others = [source for source in batch if source.path not in suspects]
        if any(one.path != main or one.words.endswith("[clang-diagnostic-error]") for one in in_batch):
            return found | (self.check_batch(others) if others else set())  # That finding may concern them, or hide theirs.
        for source in others:
            self.marker(source.path, False).touch()
        return found

    def findings(self, jobs: int, seconds: float = math.inf, day: int = 0) -> list[str]:
        """Each finding once. After `seconds` the analyzer begins no further source; `day` chooses its first."""
        ends = time.monotonic() + seconds

        def analyze(number: int, path: str) -> set[Finding]:
            if number > 0 and time.monotonic() >= ends:
                self.not_begun.append(path)
                return set()
            return self.check_alone(path)

        CACHE.mkdir(parents=True, exist_ok=True)
        pending = [path for path in self.inputs if not self.marker(path, path in self.analyzed).exists()]
        alone = rotated([path for path in pending if path in self.analyzed], day)
        sources = [unity.parse(ROOT, path, ENTRY_POINTS) for path in pending if path not in self.analyzed]
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            results = [pool.map(self.check_batch, unity.plan(sources, BATCH_LINES_MAX)),
                       pool.map(analyze, range(len(alone)), alone)]
            return sorted({str(one) for found in itertools.chain(*results) for one in found})
