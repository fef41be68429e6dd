"""Lets runs with little time cover a long list together: each day starts at another place in it."""

import itertools
import math
import time
from collections.abc import Iterator, Sequence


def today() -> int:
    """Days since 1970."""
    return int(time.time()) // 86400


def rotated[T](items: Sequence[T], day: int) -> list[T]:
    """All items. Consecutive days start far apart, and len(items) days start at every item once."""
    if not items:
        return []
    stride = next(step for step in itertools.count(round(0.618 * len(items))) if math.gcd(step, len(items)) == 1)
    first = day * stride % len(items)
    return [*items[first:], *items[:first]]


def within[T](items: Sequence[T], seconds: float) -> Iterator[T]:
    """Yields the first item, then further ones until `seconds` have passed."""
    ends = time.monotonic() + seconds
    for item in items:
        yield item
        if time.monotonic() >= ends:
            return
