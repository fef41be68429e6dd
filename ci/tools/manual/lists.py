"""python3 ci/tools/run.py manual.lists BUILD: rewrites the manual's lists of Redis commands and of configuration keys.

BUILD is the folder that has the program `orrery`, such as build/quick. What a new key means is left for you to write.
"""

import argparse
import collections
import pathlib
import re
import textwrap

from common import ROOT, Failure, run_main, say
from manual.programs import Programs

REDIS_COMMANDS = ROOT / "docs" / "reference" / "redis-commands.md"
CONFIGURATION = ROOT / "docs" / "reference" / "configuration.md"
REWRITE = "python3 ci/tools/run.py manual.lists"
MARK = f"<!-- The rest of this page is written by `{REWRITE} BUILD`. -->\n"
PAGE_COLUMNS = 140
KEY_ROW = re.compile(r"^\| `([\w.]+)` \| (.*?) \| (.*?) \| (.*?) ?\|\n", re.MULTILINE)
DERIVED = "\n## Derived values\n"
NUMERIC_SECTIONS = ("raft", "storage", "limits")  # The page /config has all of their keys.
GROUP_TITLES = {"bitmap": "Bitmaps", "generic": "Keys", "geo": "Geospatial indexes", "hash": "Hashes",
                "hyperloglog": "HyperLogLog", "list": "Lists", "pubsub": "Pub/sub", "scripting": "Scripts and functions",
                "set": "Sets", "sorted-set": "Sorted sets", "stream": "Streams", "string": "Strings"}


def with_redis_commands(text: str, programs: Programs) -> str:
    groups = collections.defaultdict(list)
    for name, group in sorted(programs.served.redis_commands.items()):
        groups[GROUP_TITLES.get(group, group.capitalize())].append(f"`{name.upper()}`")
    return (f"{text.partition(MARK)[0]}{MARK}\nThere are {len(programs.served.redis_commands)} commands.\n"
            + "".join(f"\n## {title}\n\n{textwrap.fill(', '.join(names), PAGE_COLUMNS)}\n"
                      for title, names in sorted(groups.items())))


def listed_keys(text: str) -> list[str]:
    return [row[1] for row in KEY_ROW.finditer(text.partition(DERIVED)[0])]


def number(value: int, unit: str) -> str:
    """A size in the largest unit that divides it."""
    power = max((power for power in range(5) if value and value % 1024**power == 0), default=0) if unit == "bytes" else 0
    return f"{value // 1024**power} {' KMGT'[power]}iB" if power else str(value)


def range_and_unit(key: str, programs: Programs) -> tuple[str, str]:
    """What the parser says when it refuses a value."""
    complaint = programs.complaint(key, "-1")
    if not (found := re.search(r"it must be (\d+) to (\d+) ?(.*)", complaint)):
        raise Failure(f"orrery names no range for {key}: {complaint}")
    low, high, unit = found.groups()
    return f"{number(int(low), unit)} to {number(int(high), unit)}", unit


def with_configuration_keys(text: str, programs: Programs, ask_ranges: bool = True) -> str:
    """Adds, removes and updates the rows of the numeric sections, and keeps their meanings and their order.

    A store does not report the default of a key that it fits to its machine, nor a range that ends at another key. Those cells
    stay, and server/config_knobs_test.cc compares them, and the keys of the other sections, with the program.
    Each range costs a process. Without `ask_ranges`, only those of new keys are asked for."""
    tables, _, derived = text.partition(DERIVED)
    keys = [key for key in programs.served.config if key.partition(".")[0] in NUMERIC_SECTIONS]
    for key in sorted(set(keys) - set(listed_keys(text))):
        *_, last = (row for row in KEY_ROW.finditer(tables) if row[1].partition(".")[0] == key.partition(".")[0])
        tables = f"{tables[:last.end()]}| `{key}` | ? | ? | |\n{tables[last.end():]}"

    def update(row: re.Match[str]) -> str:
        key, default, allowed, meaning = row.groups()
        if key not in keys:
            return "" if key.partition(".")[0] in NUMERIC_SECTIONS else row[0]
        value = programs.served.config[key]
        if isinstance(value, bool):
            return f"| `{key}` | {str(value).lower()} | true, false | {meaning} |\n"
        unit = "bytes" if "_bytes" in key else default.partition(" ")[2]
        if (ask_ranges or allowed == "?") and "_" not in allowed:
            allowed, unit = range_and_unit(key, programs)
        if f"`{key}`" not in derived:
            default = number(value, unit) if unit in ("bytes", "") else f"{value} {unit}"
        return f"| `{key}` | {default} | {allowed} | {meaning} |\n"

    return KEY_ROW.sub(update, tables) + DERIVED + derived


def main() -> None:
    parser = argparse.ArgumentParser(prog="manual.lists", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("build", type=pathlib.Path)
    programs = Programs(parser.parse_args().build)
    for page, text in ((REDIS_COMMANDS, with_redis_commands(REDIS_COMMANDS.read_text(), programs)),
                       (CONFIGURATION, with_configuration_keys(CONFIGURATION.read_text(), programs))):
        say(f"{'unchanged' if text == page.read_text() else 'written'}: {page.relative_to(ROOT)}")
        page.write_text(text)


if __name__ == "__main__":
    run_main("manual.lists", main)
