"""Finds the commands, flags, configuration keys and metrics that a page names and the programs do not have.

docs/internals/contributing.md says what is compared with what.
"""

import fnmatch
import functools
import os
import pathlib
import re
from collections.abc import Iterator

from common import ROOT
from manual import lists, pages
from manual.programs import Command, Programs

FLAG = re.compile(r"(?<![\w-])--[a-z][a-z0-9-]*")
WORD = re.compile(r"[a-z][a-z0-9-]*")
SCRIPT = re.compile(r"(?<![\w-])(?:ci/[a-z-]+(?![\w/.-])|(?:bench|ci|examples|tests)/[\w/]+\.py)")
DOTTED = re.compile(r"[a-z_]+\.[a-z0-9_]+")
SETTING = re.compile(r"[a-z][a-z0-9_]*_(?:address|bytes|file|max|min|ms|percent|seconds|ticks)")
METRIC = re.compile(r"\b(orrery_(?:[a-z0-9_*]|(?<=_)\{[\w,]+\})+)(\{?)")


def tree_files() -> Iterator[pathlib.Path]:
    for folder, folders, names in os.walk(ROOT):
        folders[:] = [name for name in folders if not name.startswith(".") and pathlib.Path(folder, name) != ROOT / "build"]
        yield from (pathlib.Path(folder, name) for name in names)


@functools.cache
def sources() -> str:
    """The C++ of the programs, without tests."""
    return "".join(path.read_text() for path in tree_files()
                   if path.suffix in (".cc", ".h") and not path.stem.endswith("_test")
                   and not path.is_relative_to(ROOT / "tests"))


@functools.cache
def source_words() -> set[str]:
    return set(re.findall(r"[a-z][a-z0-9_]+", sources()))


@functools.cache
def script_flags(path: str) -> set[str]:
    """The flags in the text of a script, and of the module that it starts. Running it might install or build things."""
    text = (ROOT / path).read_text()
    modules = [folder / f"{name.replace('.', '/')}.py" for name in re.findall(r"run\.py\"? ([\w.]+)", text)
               for folder in (ROOT / "ci" / "tools", ROOT / "bench" / "scripts")]
    return {"--help", *FLAG.findall(text + "".join(module.read_text() for module in modules if module.exists()))}


@functools.cache
def declared_metrics() -> set[str]:
    """This includes those that only some stores export, such as one with certificates, and those of `backup list`."""
    return set(re.findall(r'\.(?:Counter|Gauge|Histograms)\(\s*"(orrery_\w+)"', sources()))


@functools.cache
def build_names() -> set[str]:
    """CMake's targets and functions, and the functions for debuggers, which all begin as metrics do."""
    of_cmake = {name for path in tree_files() if path.name == "CMakeLists.txt" or path.suffix == ".cmake"
                for name in re.findall(r"orrery_\w+", path.read_text())}
    return of_cmake | set(re.findall(r'extern "C" void (orrery_\w+)', sources()))


def simple_commands(line: str) -> Iterator[list[str]]:
    """The words of each command in a line of shell or of usage. The flags in a comment belong to the last command."""
    code, _, comment = re.sub(r"""'[^']*'|"[^"$]*\"""", "TEXT", line).partition(" # ")
    for part in re.split(r"[|;&()]| -- ", " ".join([code, *FLAG.findall(comment)])):
        if words := [word.strip('[]",') for word in part.split()]:
            yield words


def flags_in(words: list[str]) -> list[str]:
    return [found[0] for word in words if (found := re.match(r"--[a-z][\w-]*|-[a-z]$", word))]


def wrong_in_command(command: Command, words: list[str]) -> Iterator[str]:
    """`words` follow the program's name."""
    rest = iter(words)
    for word in rest:
        if word not in command.subcommands and command.takes_argument_first:
            word = next(rest, "")
        if word not in command.subcommands:
            # The title of a file that a program writes, such as "orrery-sim recording 1", only looks like a command.
            if command.subcommands and WORD.fullmatch(word) and (command.path or f'"{command} {word} ' not in sources()):
                yield f"`{command}` has no command {word}"
                return
            break
        command = command.subcommands[word]
    yield from (f"`{command}` has no flag {flag}" for flag in flags_in(words) if not command.takes(flag))


class Names:
    def __init__(self, programs: Programs) -> None:
        self.programs = programs
        self.roots = [programs.orrery, programs.simulator]
        # server/config_knobs_test.cc proves that the program has exactly these, so it is asked only about others.
        self.keys = set(lists.listed_keys(lists.CONFIGURATION.read_text()))
        keys = [key.rpartition(".") for key in self.keys]
        self.sections = {section for section, _, _ in keys if section}
        self.key_names = {name for _, _, name in keys}

    def wrong(self, text: str) -> list[str]:
        """One sentence for each wrong name in a page."""
        return list(dict.fromkeys([*self._wrong_flags(text), *self._wrong_keys(text), *self._wrong_metrics(text)]))

    def _wrong_flags(self, text: str) -> Iterator[str]:
        scripts = [path for path in SCRIPT.findall(text) if (ROOT / path).is_file()]
        alone: list[str] = []  # Without the command that they belong to.
        foreign: list[str] = []  # Shown with somebody else's program.
        for words in (words for line in pages.shell_lines(text) for words in simple_commands(line)):
            script = next((path for word in words[:2] for path in SCRIPT.findall(word) if path in scripts), None)
            if readings := self._readings(words):
                yield from min((list(wrong_in_command(*reading)) for reading in readings), key=len)
            elif script:
                yield from (f"`{script}` has no flag {flag}" for flag in FLAG.findall(" ".join(words))
                            if flag not in script_flags(script))
            elif words[0].startswith("-") or (flags_in(words) and self._is_subcommand(words[0])):
                alone += FLAG.findall(" ".join(words))
            else:
                foreign += flags_in(words)
        for flag in alone:
            if not (flag in foreign or any(root.takes(flag) for root in self.roots)
                    or any(flag in script_flags(script) for script in scripts)):
                yield f"no command has the flag {flag}"

    def _readings(self, words: list[str]) -> list[tuple[Command, list[str]]]:
        """The program that the words run, with its arguments. Prose may leave the program out, as in `ctl init`."""
        for at, word in enumerate(words[:-1]):
            for root in self.roots:
                if word.rpartition("/")[2] == root.program.name and (at == 0 or words[at + 1] in root.subcommands):
                    return [(root, words[at + 1:])]
        return [(root, words) for root in self.roots if words[0] in root.subcommands]

    def _is_subcommand(self, word: str) -> bool:
        return any(word in command.subcommands for root in self.roots for command in root.tree())

    def _wrong_keys(self, text: str) -> Iterator[str]:
        keys = [key for _, code in pages.blocks(text, "toml") for key in self._keys_of_file(code)]
        for name in (span.partition(" = ")[0] for span in pages.spans(text)):
            section, _, rest = name.partition(".")
            if SETTING.fullmatch(name) and not name.startswith("orrery_"):
                if name not in self.key_names and name not in source_words():
                    yield f"nothing is called {name}"
            elif name.endswith(".crt") and f'"{name}"' in sources():
                continue  # A file that the program reads.
            elif DOTTED.fullmatch(name) and (section in self.sections or ("_" in rest and rest in self.key_names)):
                served = self.programs.served
                if name not in served.settings and not (section == "redis" and rest in served.lua_names):
                    keys.append(name)
        yield from (f"the cluster file has no key {key}" for key in keys
                    if key not in self.keys and not self.programs.has_key(key))
        for line in pages.shell_lines(text):
            names = re.findall(r" ([a-z_.]+)=", line.partition("config set")[2])
            yield from (f"`ctl config` has no setting {name}" for name in names if name not in self.programs.served.settings)

    def _keys_of_file(self, code: str) -> list[str]:
        """Nothing for other TOML, such as a scenario, which has neither a section nor a key of the cluster file."""
        keys, section = [], ""
        for header, name in re.findall(r"^(?:\[+([\w.-]+)\]|([\w-]+) *=)", code, re.MULTILINE):
            section = header or section
            if name:
                keys.append(f"{section}.{name}".lstrip("."))
        is_cluster_file = any(key.partition(".")[0] in (*self.sections, "cluster_id") for key in keys)
        return keys if is_cluster_file else []

    def _wrong_metrics(self, text: str) -> Iterator[str]:
        """`orrery_gc_*` needs one match, and `orrery_x_{a,b}` needs both."""
        known = self.programs.served.metrics | declared_metrics()
        for name, labels in METRIC.findall(text):
            before, choices, after = re.split(r"[{}]", name) if "{" in name else (name, "", "")
            for pattern in (before + choice + after for choice in choices.split(",")):
                if not fnmatch.filter(known, pattern) and (labels or pattern not in build_names()):
                    yield f"there is no metric {pattern}"
