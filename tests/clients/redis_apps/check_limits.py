"""limits: with each strategy two of three requests pass."""
from limits import parse, storage, strategies

from common import NAME, URL

for name, strategy in strategies.STRATEGIES.items():
    limiter = strategy(storage.storage_from_string(URL))
    assert [limiter.hit(parse("2/day"), NAME, name) for _ in range(3)] == [True, True, False], name
