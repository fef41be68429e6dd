"""Prints the summary of a run of ci/nightly, and writes it to summary.md in the report's folder."""

import json
import time

from common import machine, say, section, table
from nightly import logs
from nightly.history import Record
from nightly.night import FAILED, Night


def last_turn(record: Record) -> str:
    return f"{time.strftime('%Y-%m-%d %H:%M', time.gmtime(record.ran_at))} {record.result}" if record.ran_at else "never"


def write_summary(night: Night) -> None:
    """Tries both the file and the terminal, because the disk may be full or the terminal gone."""
    header = ["stage", "result", "minutes", "building", "last turn (UTC)", "detail"]
    rows = [[one.name, one.status, f"{one.run_seconds / 60:.1f}", f"{one.build_seconds / 60:.1f}",
             "-" if one.name == "release" else last_turn(night.history[one.name]), one.detail.replace("|", "/")]
            for one in night.outcomes.values()]
    failed_now = {one.name for one in night.outcomes.values() if one.status == FAILED}
    remarks = [*night.history.complaints,
               *(f"The stage {name} has not passed since it failed {failure}"
                 for name, failure in night.history.failures().items() if name not in failed_now)]
    lines = [f"# Nightly run: {night.last_line()}", "",
             f"Commit {night.commit}, `{night.options}`, {night.time_line()}, {json.dumps(machine())}", "",
             *(f"| {' | '.join(row)} |" for row in [header, ["---"] * len(header), *rows]), "",
             *(f"{remark}\n" for remark in remarks), *night.notes]
    path = logs.FOLDER / "summary.md"
    try:
        path.write_text("\n".join(lines))
    finally:
        section("summary")
        say("\n".join([table(header, rows), *remarks, night.time_line()]))
    say(f"written: {path.relative_to(logs.ROOT)}")
    say(night.last_line())
