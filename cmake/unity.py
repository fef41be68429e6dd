"""Groups the sources of each target into unity batches: unity.py ROOT FOLDER [--edited]. See unity.cmake.

Reads FOLDER/sources.txt, one line per target: its name, its kind of code and its sources, separated by semicolons. Writes the
batches and FOLDER/batches.cmake. With --edited, only targets with a source that is newer than their plan are planned again.

Names in an anonymous namespace stay visible to the later sources of a batch, where they could collide or silently win an
overload. So a source joins a batch only if it mentions none of them, and if the batch brings in no header that declares one of
its own. This relies on clang-format's layout: declarations at namespace scope begin in the first column.
"""

import dataclasses
import functools
import pathlib
import re
import sys
from collections.abc import Sequence

BATCH_LINES_MAX = 3000  # Larger batches make a cold build cheaper, and a one-line change dearer.
LINES_MAX_OF_KIND = {"command": 6000, "test": 6000, "quick": 14000, "quick_test": 14000}  # These are not optimized.
# Constants that many sources define by convention, and two that protoc emits. A macro numbers them instead.
NUMBERED = frozenset({"kCommands", "kPrefix"})
NUMBERED_BY_PROTOC = frozenset({"schemas", "file_default_instances"})

NOT_CODE = re.compile(r'''R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|'(?:\\.\w*|[^'\\\n])'|//[^\n]*|/\*.*?\*/''', re.DOTALL)
ANONYMOUS = re.compile(r"^namespace \{$(.*?)^\}  // namespace$", re.DOTALL | re.MULTILINE)
STATIC = re.compile(r"^(?:static|constexpr) .*", re.MULTILINE)
DECLARATION = re.compile(r"^(?:(?:struct|class|union|enum class|enum) (\w+)"
                         r"|(?!template|static_assert|using|[A-Z_]+\()[\w\[][^=\n]*?[ *&](\w+)(?:\(|\[| =|\{|;)"
                         r"|([A-Z][a-z]\w*)\()", re.MULTILINE)
TEMPLATE_ARGUMENTS = re.compile(r"<[^<>;{}\n]*>")
UNQUALIFIED = re.compile(r"(?<![\w.])(?<!->)(?<!::)[A-Za-z_]\w*")


@dataclasses.dataclass
class Source:
    path: str
    lines: int = 0
    mentions: frozenset[str] = frozenset()
    # Each file-local name, with its text if it is an alias: an identical alias may be repeated.
    declares: dict[str, str | None] = dataclasses.field(default_factory=dict)
    # `using namespace` and macros, which reach every later source.
    directives: frozenset[str] = frozenset()
    numbered: frozenset[str] = frozenset()
    # What the project's headers that it includes declare.
    imports: frozenset[str] = frozenset()

    def meets_header_of(self, other: Source) -> bool:
        return any(alias is None and name in other.imports and name not in self.imports for name, alias in self.declares.items())

    def may_follow(self, earlier: Source) -> bool:
        if self.meets_header_of(earlier) or earlier.meets_header_of(self):
            return False
        shared = (earlier.declares.keys() & self.mentions) - earlier.numbered
        return earlier.directives <= self.directives and all(
            earlier.declares[name] is not None and earlier.declares[name] == self.declares.get(name) for name in shared)


def declared_names(text: str) -> list[str]:
    code = NOT_CODE.sub("", text)
    while TEMPLATE_ARGUMENTS.search(code):
        code = TEMPLATE_ARGUMENTS.sub("", code)
    enumerators = re.findall(r"\bk\w+", " ".join(re.findall(r"^enum (?!class)[^}]*", code, re.MULTILINE)))
    return ["".join(groups) for groups in DECLARATION.findall(code)] + enumerators


def imported_names(root: pathlib.Path, text: str) -> frozenset[str]:
    return frozenset().union(*(names_of_header(root, path) for path in re.findall(r'^#include "(.*)"', text, re.MULTILINE)))


@functools.cache
def names_of_header(root: pathlib.Path, path: str) -> frozenset[str]:
    text = (root / path).read_text(encoding="utf-8") if (root / path).exists() else ""  # Generated ones have their namespaces.
    return imported_names(root, text).union(declared_names(text))


def parse(root: pathlib.Path, path: str, entry_points: frozenset[str] = frozenset()) -> Source:
    """`entry_points`: names that are numbered although they are not file-local, in a batch that is never linked."""
    if path.endswith(".pb.cc"):
        return Source(path, numbered=NUMBERED_BY_PROTOC)
    text = (root / path).read_text(encoding="utf-8")
    code = NOT_CODE.sub("", text)
    names = declared_names("\n".join(ANONYMOUS.findall(text) + STATIC.findall(code)))
    declares: dict[str, str | None] = dict.fromkeys(names)
    for alias in re.finditer(r"^(?:using|namespace) (?:[\w:]*::)?(\w+)(?: =[^;]*)?;", code, re.MULTILINE):
        declares[alias[1]] = alias[0]
    directives = re.findall(r"^(?:using (?:namespace|enum) (?!std::\w*literals)|#define |#pragma (?!GCC diagnostic)).*",
                            code, re.MULTILINE)
    mentions = frozenset(UNQUALIFIED.findall(code))
    return Source(path, text.count("\n"), mentions, declares, frozenset(directives),
                  NUMBERED.intersection(names) | (entry_points & mentions), imported_names(root, text))


def insert(source: Source, batch: list[Source], lines_max: int) -> bool:
    """Puts the source behind all that may not follow it, if there is such a place."""
    if sum(other.lines for other in batch) + source.lines > lines_max:
        return False
    place = next((index for index, other in enumerate(batch) if not source.may_follow(other)), len(batch))
    if not all(other.may_follow(source) for other in batch[place:]):
        return False
    batch.insert(place, source)
    return True


def plan(sources: list[Source], lines_max: int = BATCH_LINES_MAX, earlier: Sequence[Sequence[str]] = ()) -> list[list[Source]]:
    """`earlier`: the paths in each batch of an earlier plan. A source keeps its place there as long as its names allow."""
    unplaced = {source.path: source for source in sources}
    batches: list[list[Source]] = [[] for _ in earlier]
    for batch, paths in zip(batches, earlier, strict=True):
        for path in paths:
            if path in unplaced and all(unplaced[path].may_follow(other) for other in batch):
                batch.append(unplaced.pop(path))
    batches = [batch for batch in batches if batch]
    for source in unplaced.values():
        if not any(insert(source, batch, lines_max) for batch in batches):
            batches.append([source])
    return batches


def isolated(source: Source, number: int, text: str) -> str:
    """`text`, which is or includes the source, with its conventional names numbered. Ends with a newline."""
    names = sorted(source.numbered)
    return "".join([*(f"#define {name} {name}_{number}\n" for name in names), text, "\n",
                    *(f"#undef {name}\n" for name in names)])


def text_of(batch: list[Source]) -> str:
    return "".join(isolated(source, number, f'#include "{source.path}"') for number, source in enumerate(batch))


def write_if_changed(file: pathlib.Path, text: str) -> None:
    if not file.exists() or file.read_text() != text:
        file.write_text(text)


def planned_paths(folder: pathlib.Path, target: str) -> list[list[str]]:
    """The sources in each batch of the target, as the last plan has them."""
    part = folder / f"{target}.plan"
    names = re.findall(r'/([^/]+)"\)$', part.read_text(), re.MULTILINE) if part.exists() else []
    return [re.findall(r'^#include "(.*)"', (folder / name).read_text(), re.MULTILINE)
            for name in names if (folder / name).exists()]


def write_batches(root: pathlib.Path, folder: pathlib.Path, target: str, kind: str, paths: list[str]) -> str:
    """Returns the target's part of batches.cmake."""
    # A few new lines could push a source out of each batch into the next, and large batches take long to compile again.
    earlier = planned_paths(folder, target) if kind == "quick" else []
    batches = plan([parse(root, path) for path in paths], LINES_MAX_OF_KIND.get(kind, BATCH_LINES_MAX), earlier)
    names = [f"{target}_{number}.cc" for number in range(len(batches))]
    for name, batch in zip(names, batches, strict=True):
        write_if_changed(folder / name, text_of(batch))
    return "".join(f'target_sources({target} PRIVATE "${{CMAKE_CURRENT_LIST_DIR}}/{name}")\n' for name in names)


def main(root: pathlib.Path, folder: pathlib.Path, only_edited: bool) -> None:
    script, inputs = [], []
    for line in (folder / "sources.txt").read_text(encoding="utf-8").splitlines():
        target, kind, *paths = line.split(";")
        part = folder / f"{target}.plan"
        sources = [root / path for path in paths if not path.endswith(".pb.cc")]
        inputs += sources
        # A source that is gone has left a CMakeLists.txt too, so CMake is about to run.
        if not only_edited or (all(source.exists() for source in sources)
                               and any(source.stat().st_mtime_ns >= part.stat().st_mtime_ns for source in sources)):
            part.write_text(write_batches(root, folder, target, kind, paths))
        script.append(part.read_text())
    write_if_changed(folder / "batches.cmake", "".join(script))
    output, *words = (str(path).replace(" ", "\\ ") for path in (folder / "batches.cmake", *inputs))
    (folder / "batches.d").write_text(f"{output}: {' '.join(words)}\n")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), pathlib.Path(sys.argv[2]), "--edited" in sys.argv[3:])
