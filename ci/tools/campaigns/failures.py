"""Reads the failures of a campaign's history. `orrery-sim` has judged their states, and nothing here judges them again."""

import json
import pathlib
import platform
import re
from typing import Any

from common import Failure

FILE, VERSION = "failures.json", 1
ID = re.compile(r"[0-9a-f]{8,}")
Entry = dict[str, Any]  # A member of `failures` in the file. Its texts may come from users' programs.


def system() -> str:
    """Such as debian12. Each system has its own history, because fingerprints depend on its RocksDB."""
    release = platform.freedesktop_os_release()
    return release["ID"] + release.get("VERSION_ID", "")


def histories_in(branch: pathlib.Path) -> list[pathlib.Path]:
    """The histories among the files of the branch, that of this system first."""
    return sorted((path.parent for path in branch.glob(f"*/{FILE}")), key=lambda folder: (folder.name != system(), folder))


def read_failures(history: pathlib.Path) -> dict[str, Entry]:
    """By id, the open ones first."""
    try:
        content = json.loads((history / FILE).read_text(encoding="utf-8"))
        if content["version"] != VERSION:
            raise Failure(f"{history / FILE} has version {content['version']!r}, and this checkout reads {VERSION}: update it")
        if not all(ID.fullmatch(entry["id"]) for entry in content["failures"]):
            raise ValueError("an id is not a hexadecimal number")
        return {entry["id"]: entry for entry in content["failures"]}
    except (ValueError, KeyError, TypeError) as error:
        raise Failure(f"{history / FILE} is damaged ({error}); the next merge writes it anew") from error
