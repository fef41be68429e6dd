"""The figures of ci/size, and the verdict on them."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from common import table

Figures = dict[str, float]

MEMORY_LIMIT_MIB = 1024
GROWTH_MAX = 2
RECLAIM_SECONDS_MAX = 300

# A figure of the small run counts as at least its floor, because the ratio of two counts near zero is noise.
# Idle stores read and write up to a hundred rows a second, and a measured step with its rest takes some ten seconds.
ROWS_FLOOR = 2000
# A start reads the manifest three times, and that grows by up to 1 MB with what the store did since its last start.
START_MB_FLOOR = 4
# A leader that changes during the outage may send a region that its predecessor would have served from the log.
SNAPSHOTS_FLOOR = 1


class Rule(NamedTuple):
    figure: str
    floor: float | None = None  # None: the figure may grow with the data.
    limit: float | None = None  # The highest value that either run may have. None: there is no limit.


def row_rules(step: str) -> list[Rule]:
    return [Rule(f"{step}: rows read", ROWS_FLOOR), Rule(f"{step}: rows written", ROWS_FLOOR)]


RULES = [
    Rule("on disk: MB"), Rule("on disk at most: MB"), Rule("raw rows"), Rule("Redis keys"), Rule("regions"),
    Rule("peak memory: MiB", floor=0, limit=MEMORY_LIMIT_MIB),
    *(rule for step in ("start-up", "restart") for rule in (
        Rule(f"{step}: memory in MiB", floor=0), Rule(f"{step}: MB read", START_MB_FLOOR), *row_rules(step))),
    Rule("outage: snapshots", SNAPSHOTS_FLOOR), *row_rules("outage"),
    *row_rules("feed"), *row_rules("split"), *row_rules("INFO"),
    *row_rules("incremental backup, Redis"),
    # Raw rows have no timestamps, so only reading them all shows which have changed.
    Rule("incremental backup, raw: rows read"), Rule("incremental backup, raw: rows written"),
    *row_rules("deletion, raw"), *row_rules("deletion, Redis"),
    Rule("moved: MB"),
    *(Rule(f"{step}: seconds until the space is free", limit=RECLAIM_SECONDS_MAX)
      for step in ("added store", "removed store", "deletion, raw", "deletion, Redis")),
    Rule("load: MB/s"), Rule("backup: MB/s"), Rule("restore: MB/s"), Rule("minutes"),
]


def growth(rule: Rule, small: Figures, full: Figures) -> float:
    return full[rule.figure] / max(small[rule.figure], rule.floor or 0, 1e-9)


def complaints(runs: Mapping[str, Figures], rules: Sequence[Rule] = RULES) -> list[str]:
    """What is wrong with `runs`, which are a small and a full run in this order, or a single run."""
    found = []
    for rule in rules:
        if missing := [name for name, figures in runs.items() if rule.figure not in figures]:
            found += [f"{rule.figure} was not measured in the {name} run" for name in missing]
            continue
        found += [f"{rule.figure} is {figures[rule.figure]:,.0f} in the {name} run, and the limit is {rule.limit:,.0f}"
                  for name, figures in runs.items() if rule.limit is not None and figures[rule.figure] > rule.limit]
        if rule.floor is not None and len(runs) == 2:
            small, full = runs.values()
            if growth(rule, small, full) > GROWTH_MAX:
                found.append(f"{rule.figure} more than doubles, from {small[rule.figure]:,.0f} to {full[rule.figure]:,.0f}")
    return found


def figure_table(runs: Mapping[str, Figures]) -> str:
    """Also of runs that ended early."""
    def row(rule: Rule) -> list[str]:
        values = [f"{figures[rule.figure]:,.0f}" if rule.figure in figures else "-" for figures in runs.values()]
        is_compared = rule.floor is not None and len(runs) == 2 and "-" not in values
        return [rule.figure, *values, f"{rule.floor:,.0f}" if rule.floor else "-",
                f"{growth(rule, *runs.values()):.1f}" if is_compared else "-"]

    return str(table(["figure", *runs, "floor", "growth"], map(row, RULES)))
