"""What the programs of a build say about their commands, flags, configuration keys, metrics and Redis commands."""

import dataclasses
import functools
import json
import pathlib
import re
import subprocess
import tempfile
import urllib.request
from collections.abc import Iterator
from typing import Any

import resp
from clusters import PATIENCE_SECONDS, DevCluster
from common import capture, free_ports, start, stop, wait_for

LUA_NAMES = "local names = {} for name in pairs(redis) do names[#names + 1] = name end return names"


def listed_commands(help_text: str) -> list[str]:
    """They stand under "Subcommands", or at the top level under the headings of their groups."""
    listing = "".join(re.findall(r"^(?:Subcommands|\w+ing [\w ]+|Other tools):\n((?:.+\n)+)", help_text, re.MULTILINE))
    return re.findall(r"^  ([\w-]+)", listing, re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Command:
    """A program or one of its subcommands. It is asked for its --help once, when that is first needed."""

    program: pathlib.Path
    path: tuple[str, ...] = ()

    def __str__(self) -> str:
        return " ".join([self.program.name, *self.path])

    @functools.cached_property
    def help(self) -> str:
        done = capture([self.program, *self.path, "--help"], PATIENCE_SECONDS)
        return str(done.output + done.errors)

    @property
    def takes_argument_first(self) -> bool:
        """As in `orrery inspect DIR scan`."""
        return bool(re.search(r"\[OPTIONS\] \w+ \[?SUBCOMMAND", self.help))

    @functools.cached_property
    def subcommands(self) -> dict[str, Command]:
        path = (*self.path, "DIR") if self.takes_argument_first else self.path
        return {name: Command(self.program, (*path, name)) for name in listed_commands(self.help)}

    @functools.cached_property
    def flags(self) -> set[str]:
        """Those that begin a line of the help, or stand in brackets in its usage, but not those that a description mentions."""
        return {flag for names in re.findall(r"(?:^ {2,6}|\[)(-[\w,-]+)", self.help, re.MULTILINE) for flag in names.split(",")}

    def tree(self) -> Iterator[Command]:
        yield self
        for command in self.subcommands.values():
            yield from command.tree()

    def takes(self, flag: str) -> bool:
        """Whether it has the flag, or any command below it has."""
        return any(flag in command.flags for command in self.tree())


@dataclasses.dataclass(frozen=True)
class Served:
    """What a running store, and the standalone Redis server, report."""

    config: dict[str, Any]  # The page /config.
    settings: set[str]  # Of `ctl config`.
    metrics: set[str]
    lua_names: set[str]  # The members of the table `redis` in a script.
    redis_commands: dict[str, str]  # The group of each.


class Programs:
    """The programs in the folder `build`."""

    def __init__(self, build: pathlib.Path) -> None:
        self.orrery = Command(build.resolve() / "orrery")
        self.simulator = Command(build.resolve() / "orrery-sim")

    @functools.cached_property
    def served(self) -> Served:
        with (tempfile.TemporaryDirectory(prefix="orrery_manual_") as folder,
              DevCluster(folder, 1, self.orrery.program, redis=True) as cluster):
            documents, lua_names = cluster.redis(1, ["COMMAND DOCS", ["EVAL", LUA_NAMES, 0]])
            metrics = cluster.page(1, "/metrics").decode() + self._standalone_metrics(pathlib.Path(folder, "standalone"))
            return Served(config=json.loads(cluster.page(1, "/config")), settings=set(cluster.ctl("config", "show")),
                          metrics=set(re.findall(r"^(?:# TYPE )?(orrery_\w+)", metrics, re.MULTILINE)), lua_names=set(lua_names),
                          redis_commands={name: fields[fields.index("group") + 1]
                                          for name, fields in zip(documents[::2], documents[1::2], strict=True)})

    def _standalone_metrics(self, folder: pathlib.Path) -> str:
        port = free_ports(2)
        process = start([self.orrery.program, "redis", "--dir", folder, "--port", port,
                         "--status-address", f"127.0.0.1:{port + 1}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            wait_for("orrery redis serves", PATIENCE_SECONDS, lambda: resp.answers(port))
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(f"http://127.0.0.1:{port + 1}/metrics", timeout=PATIENCE_SECONDS) as response:
                return str(response.read().decode())
        finally:
            stop(process)

    def complaint(self, key: str, value: str) -> str:
        """What `orrery` says of a cluster file that gives `key` a wrong `value`."""
        section, _, name = key.rpartition(".")
        tables = {"": {"cluster_id": "1"}, "store": {"id": "1", "address": '"127.0.0.1:1"'}}
        tables.setdefault(section, {})[name] = value
        with tempfile.TemporaryDirectory(prefix="orrery_manual_") as folder:
            file = pathlib.Path(folder, "cluster.toml")
            file.write_text("".join({"": "", "store": "[[store]]\n"}.get(table, f"[{table}]\n")
                                    + "".join(f"{left} = {right}\n" for left, right in keys.items())
                                    for table, keys in tables.items()))
            # The file has no store 2, so nothing starts even if the value is accepted.
            return str(capture([self.orrery.program, "store", "--config", file, "--id", 2], PATIENCE_SECONDS, cwd=folder).errors)

    def has_key(self, key: str) -> bool:
        """Whether the cluster file may set it. No key takes a date, so the parser names the key unless it ignores it."""
        return "unknown key" not in self.complaint(key, "2000-01-01")
