"""What ci/nightly remembers of each stage from one run to the next."""

import dataclasses
import json
import math
import pathlib

from common import explain, say


@dataclasses.dataclass
class Record:
    """Points in time are seconds since 1970, and 0 means never."""
    ran_at: float = 0.0
    result: str = ""
    build_seconds: float = 0.0
    run_seconds: float = 0.0
    waits_since: float = 0.0  # Its place in the queue: when it last passed or failed, or its build was last stopped.
    built_on: str = ""  # The commit on which its latest build finished.
    overrun: float = 0.0  # How many seconds more than it is given the stage is expected to take.
    measured_at: float = 0.0  # When `overrun` was measured.
    failure: str = ""  # The latest failure, until the stage passes again.
    failed_on: str = ""  # The commit of that failure.


def parse_record(fields: object) -> Record:
    """Raises ValueError if a field has the wrong type. Unknown fields are dropped, and missing ones get their defaults."""
    if not isinstance(fields, dict):
        raise ValueError("a record is not an object")
    record = Record()
    for name, default in dataclasses.asdict(record).items():
        value = fields.get(name, default)
        is_number = isinstance(value, int | float) and math.isfinite(value)
        if not (isinstance(value, str) if isinstance(default, str) else is_number):
            raise ValueError(f"{name} is {value!r}")
        setattr(record, name, value)
    return record


class History:
    """The records in a JSON file. A file that cannot be read or written is reported in `complaints`, and stops nothing."""

    def __init__(self, path: pathlib.Path) -> None:
        self.path = path
        self.complaints: list[str] = []
        self._records: dict[str, Record] = {}
        try:
            content = json.loads(path.read_text())
            if not isinstance(content, dict):
                raise ValueError("it is not an object")
            self._records = {name: parse_record(fields) for name, fields in content.items()}
        except FileNotFoundError:
            self._complain(f"There is no {path.name} from earlier runs, so every stage counts as never run.")
        except (OSError, ValueError, OverflowError) as error:
            self._complain(f"{path.name} is damaged ({error}), so every stage counts as never run.")

    def __getitem__(self, stage: str) -> Record:
        return self._records.setdefault(stage, Record())

    def failures(self) -> dict[str, str]:
        return {stage: record.failure for stage, record in self._records.items() if record.failure}

    def save(self) -> None:
        """Replaces the file in one step, so that a run that is killed leaves a whole one."""
        fresh = self.path.with_suffix(".new")
        try:
            self.path.parent.mkdir(parents=True, exist_ok=True)
            fresh.write_text(json.dumps({name: dataclasses.asdict(one) for name, one in self._records.items()}, indent=1) + "\n")
            fresh.replace(self.path)
        except OSError as error:
            self._complain(f"The next run will not know about this one: {explain(error)}.")

    def _complain(self, words: str) -> None:
        if words not in self.complaints:
            self.complaints.append(words)
            say(words)
