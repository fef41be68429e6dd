"""Plants text in a database, and searches its files for it."""

import contextlib
import pathlib
import random
from collections.abc import Iterable

PLANTED = "planted-7f3a-plain-text"
SEARCHED = PLANTED[4:12].encode()  # A stored key is cut into groups of eight bytes, the first of which has four of it.


def planted_pairs(count: int) -> dict[str, str]:
    """Keys and values that hold PLANTED. The values are small and large, and no two are alike."""
    draw = random.Random(count)
    letters = [chr(code) for code in range(0x100, 0x500)]  # Text that hardly compresses.
    return {f"{PLANTED}/{number:05}": PLANTED + "".join(draw.choices(letters, k=20_000 if number % 5 == 4 else 20))
            for number in range(count)}


def files_with_plain_text(folders: Iterable[pathlib.Path]) -> list[pathlib.Path]:
    """The files below `folders` that hold PLANTED. A zstd frame counts as well, because anybody can read it."""
    found = []
    for folder in folders:
        paths = [path for path in folder.rglob("*") if path.is_file()]
        assert paths, f"{folder} holds no file"
        for path in paths:
            with contextlib.suppress(FileNotFoundError):
                content = path.read_bytes()
                if SEARCHED in content or content.startswith(b"\x28\xb5\x2f\xfd"):
                    found.append(path)
    return found
