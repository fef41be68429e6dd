"""ci/bench page: runs the commands that docs/reference/performance.md names, and puts their tables and the chart there."""

import re
import shutil
import time

from common import BUILD, ROOT, Failure, commit, machine, must, say
from nightly.upgrade import LAST_RELEASE

PAGE = ROOT / "docs" / "reference" / "performance.md"
CHART = ROOT / "docs" / "images" / "writes.svg"
BLOCK = re.compile(r"<!-- (?P<command>ci/[^\n]*?) -->\n.*?<!-- end -->", re.DOTALL)
STAMP = re.compile(r"<!-- machine -->.*?<!-- end -->", re.DOTALL)
PART_SECONDS = 3600  # Only ends a hang.


def tables_of(output: str) -> list[str]:
    """The tables of common.table in `output`, as Markdown. A table ends with the first line that does not fit its columns.

    Rows and columns that name the last release are left out, because the page describes only the current one."""
    lines, tables = output.splitlines(), []
    for at, rule in enumerate(lines):
        if at == 0 or not re.fullmatch(r"-+(  -+)+", rule):
            continue
        columns = [match.span() for match in re.finditer("-+", rule)]
        rows = [lines[at - 1]]
        for line in lines[at + 1:]:
            if len(line) <= columns[1][0] or len(line) > len(rule) or any(line[end:end + 2].strip() for _, end in columns):
                break
            rows.append(line)
        cells = [[row[begin:end].strip().replace("|", "\\|") for begin, end in columns] for row in rows]
        cells = [[cell for cell, heading in zip(row, cells[0], strict=True) if LAST_RELEASE not in heading]
                 for row in cells if LAST_RELEASE not in row[0]]
        cells.insert(1, ["---", *["--:"] * (len(cells[0]) - 1)])
        tables.append("\n".join(f"| {' | '.join(row)} |" for row in cells))
    return tables


def measured_block(command: str) -> str:
    began = time.monotonic()
    output = must([ROOT / command.split()[0], *command.split()[1:]], command, timeout=PART_SECONDS)
    if " is left out" in output or not (tables := tables_of(output)):
        raise Failure(f"{command} did not measure everything:\n{output}")
    say(f"{command}: {time.monotonic() - began:.0f} s")
    return "\n\n".join([f"<!-- {command} -->\n`{command}`:", *tables, "<!-- end -->"])


def measure_page() -> None:
    """The page is written last, so that all parts see one commit. Those that were measured at it already are kept."""
    at, done = commit(), BUILD / "results" / "page"
    if at.endswith("+changes"):
        raise Failure("commit your changes first: the page names the commit that it measures")
    done.mkdir(parents=True, exist_ok=True)

    def block(match: re.Match[str]) -> str:
        path = done / re.sub(r"\W+", "-", f"{at} {match['command']}")
        if not path.exists():
            path.write_text(measured_block(match["command"]))
        return path.read_text()

    text = BLOCK.sub(block, PAGE.read_text())
    stamp = "commit {}, on {cpus} CPUs ({cpu}) with {memory_gib} GiB of memory".format(at[:8], **machine())
    shutil.copyfile(BUILD / "results" / "writes" / f"{at}.svg", CHART)
    PAGE.write_text(STAMP.sub(f"<!-- machine -->{stamp}<!-- end -->", text))
    say(f"written: {PAGE.relative_to(ROOT)}; now copy its headlines to README.md")
