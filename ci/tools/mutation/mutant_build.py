"""Makes one program that holds many mutants, from a finished release build and mutated copies of some sources.

Only the batches that include such a source are compiled again, with the build's own commands. Everything else is linked as it is.
"""

import concurrent.futures
import dataclasses
import functools
import itertools
import pathlib
import re
import shlex
from collections.abc import Iterable, Mapping

from common import ROOT, Failure, capture, fresh_folder, must
from mutation.mutation import Mutant, rewrite

SWITCH = ROOT / "ci" / "tools" / "mutation" / "mutant_switch"
OPTIMIZATION = "-O1"


@dataclasses.dataclass(frozen=True)
class Batch:
    """One compilation of the build."""
    command: tuple[str, ...]  # Without its input and outputs.
    output: str
    text: str  # Includes the sources.
    sources: tuple[str, ...]


@dataclasses.dataclass(frozen=True)
class Build:
    """How a program is made. The commands run in `folder`."""
    root: pathlib.Path
    folder: pathlib.Path
    batches: list[Batch]
    link: list[str]  # Without its output.
    program: str = "orrery-sim"
    always_compiled: frozenset[str] = frozenset()  # Sources whose batches are compiled again even if they have no mutant.

    def parser_flags(self, sources: Iterable[str]) -> list[str]:
        wanted, flags = set(sources), set()
        for batch in self.batches:
            if wanted.intersection(batch.sources):
                flags |= {word for word in batch.command if word[:2] in ("-D", "-I")}
                flags |= {flag + value for flag, value in itertools.pairwise(batch.command) if flag == "-isystem"}
        return sorted(flags)


def without(words: list[str], *options: str) -> list[str]:
    """Removes the options with their values."""
    return [word for before, word in zip(["", *words], words, strict=False) if before not in options and word not in options]


def read_build(root: pathlib.Path, folder: pathlib.Path, program: str = "orrery-sim") -> Build:
    *steps, last = must(["ninja", "-C", folder, "-t", "commands", program], "listing the build's commands").splitlines()
    batches = []
    for words in (shlex.split(step) for step in steps if re.search(r' -c \S.*\.cc"?$', step)):
        source = pathlib.Path(words[-1])
        if source.parent.name == "unity":
            text = source.read_text()
        elif source.is_relative_to(root) and not source.is_relative_to(root / "build"):
            text = f'#include "{source.relative_to(root)}"\n'
        else:
            continue
        command = [word for word in without(words, "-MT", "-MF", "-o", "-c") if word != "-MD"]
        batches.append(Batch(tuple(command), words[words.index("-o") + 1], text, tuple(re.findall(r'#include "(.*)"', text))))
    link = [word for word in without(shlex.split(last), "-o") if word not in (":", "&&") and "--dependency-file" not in word]
    return Build(root, folder, batches, link, program)


@functools.cache
def includes_of(file: pathlib.Path) -> list[str]:
    return re.findall(r'^#include "(.*)"', file.read_text(), re.MULTILINE) if file.exists() else []


def files_of(root: pathlib.Path, batch: Batch) -> set[str]:
    """The sources of the batch, and the headers that they include by their paths below `root`, directly or not."""
    files = list(batch.sources)
    for path in files:
        files += [header for header in includes_of(root / path) if header not in files]
    return set(files)


def blamed(errors: str, mutants: Mapping[int, Mutant]) -> set[int]:
    """The mutants on the lines that the compiler's errors name."""
    places = re.findall(r"^(\S+?):(\d+):\d+: +(?:error|required from here)", errors, re.MULTILINE)
    return {number for number, mutant in mutants.items() for path, line in places
            if path == mutant.path and mutant.line <= int(line) <= mutant.last_line}


def compile_batch(build: Build, batch: Batch, mutants: Mapping[int, Mutant], patched: Mapping[str, bytes],
                  main: pathlib.Path) -> set[int]:
    """Writes the copies beside `main`, and its object. Returns the mutants that were left out because they do not compile."""
    rejected: set[int] = set()
    copies = main.with_suffix("")
    paths = sorted(files_of(build.root, batch) & {*patched, *(mutant.path for mutant in mutants.values())})
    # The comment keeps the compiler cache from answering with an object that was made of the originals.
    main.write_text(f'// Copies replace: {" ".join(paths)}\n#include "{SWITCH}.h"\n{batch.text}')
    while True:
        kept = {number: mutant for number, mutant in mutants.items() if number not in rejected and mutant.path in paths}
        for path in paths:
            (copies / path).parent.mkdir(parents=True, exist_ok=True)
            own = {number: mutant for number, mutant in kept.items() if mutant.path == path}
            source = patched[path] if path in patched else (build.root / path).read_bytes()
            (copies / path).write_bytes(f'#line 1 "{path}"\n'.encode() + rewrite(source, own))
        done = capture([*batch.command, "-iquote", copies, f"-I{build.root}", OPTIMIZATION, "-w", "-o", main.with_suffix(".o"),
                        "-c", main], cwd=build.folder)
        if done.exit_code == 0:
            return rejected
        if not (culprits := blamed(done.errors, kept)):
            raise Failure(f"{main} does not compile:\n{done.errors[:2000]}")
        rejected |= culprits


def build_program(build: Build, mutants: Mapping[int, Mutant], out: pathlib.Path, jobs: int,
                  patched: Mapping[str, bytes] | None = None) -> set[int]:
    """Makes the program in `out` with the mutants, which are given by number. Returns those that do not compile.

    `patched` gives other contents to some sources, which must have no mutants."""
    fresh_folder(out)
    paths = {*(patched or {}), *(mutant.path for mutant in mutants.values())}
    mains = {batch: out / ("batch-" + batch.sources[0].replace("/", "-")) for batch in build.batches
             if paths & files_of(build.root, batch) or build.always_compiled.intersection(batch.sources)}
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        rejected = set().union(*pool.map(lambda batch: compile_batch(build, batch, mutants, patched or {}, mains[batch]), mains))
    compiler, *inputs = build.link
    must([compiler, "-std=c++23", "-O2", f"-I{ROOT}", "-o", out / "switch.o", "-c", f"{SWITCH}.cc"], "compiling the switch")
    # A library's member is not linked once an object in front of it defines its symbols.
    replaced = {batch.output for batch in mains}
    must([compiler, out / "switch.o", *(main.with_suffix(".o") for main in mains.values()),
          *(word for word in inputs if word not in replaced), "-o", out / build.program], "linking the mutants", cwd=build.folder)
    return rejected
