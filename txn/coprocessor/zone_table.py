#!/usr/bin/env python3
"""Writes the UTC offsets of all IANA time zones, over the range of SQL's TIMESTAMP, as C++: zone_table.py OUTPUT

The build runs this because node code may not read the machine's zone files. sql_time.cc includes the result.
"""

import os
import sys
import zoneinfo
from datetime import datetime, timedelta
from pathlib import Path

SYSTEM_ZONES = Path("/usr/share/zoneinfo")
LAST_SECOND = 2**31 - 1
# Since 1970 no zone has changed its offset twice within six days.
STEP_SECONDS = 4 * 86400


def offset_at(zone: zoneinfo.ZoneInfo, second: int) -> timedelta:
    return datetime.fromtimestamp(second, zone).utcoffset() or timedelta()


def transitions(zone: zoneinfo.ZoneInfo) -> tuple[tuple[int, int], ...]:
    """Pairs of a Unix time and the offset in seconds from then on."""
    found = [(0, offset_at(zone, 0))]
    for low in range(0, LAST_SECOND, STEP_SECONDS):
        high = min(low + STEP_SECONDS, LAST_SECOND)
        before = found[-1][1]
        if offset_at(zone, high) == before:
            continue
        while high - low > 1:
            middle = (low + high) // 2
            low, high = (middle, high) if offset_at(zone, middle) == before else (low, middle)
        found.append((high, offset_at(zone, high)))
    return tuple((second, int(offset.total_seconds())) for second, offset in found)


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    # Some builds of Python bring zone files of their own, whose changes the build does not track.
    if SYSTEM_ZONES.is_dir() and "PYTHONTZPATH" not in os.environ:
        zoneinfo.reset_tzpath([SYSTEM_ZONES])
    names = sorted(zoneinfo.available_timezones() - {"localtime", "Factory"})
    if not names:
        sys.exit("No time zone database was found: install the package tzdata.")
    tables: dict[tuple[tuple[int, int], ...], int] = {}
    numbers = {name: tables.setdefault(transitions(zoneinfo.ZoneInfo(name)), len(tables)) for name in names}
    lines = []
    for table, number in tables.items():
        entries = ",".join(f"{{{second},{offset}}}" for second, offset in table)
        lines.append(f"constexpr TimeZone::Transition kZone{number}[] = {{{entries}}};")
    lines.append("constexpr NamedZone kNamedZones[] = {")
    lines += [f'{{"{name}", kZone{number}}},' for name, number in numbers.items()]
    Path(sys.argv[1]).write_text("\n".join([*lines, "};\n"]))


if __name__ == "__main__":
    main()
