"""How ci/nightly's campaign and ci/mutate divide CPU time among the scenarios, and where their seeds start."""

import random
from collections.abc import Sequence

WEIGHTS = {"everything": 3, "demo": 0.25, "quiet": 0}  # The others have 1.
DENSE = "dense"  # Gets as much as all others together.
SEEDS_PER_START = 100_000


def weights(scenarios: Sequence[str]) -> dict[str, float]:
    """Shares of CPU time. A scenario without a share is left out."""
    shares = {name: WEIGHTS.get(name, 1) for name in scenarios if name != DENSE and WEIGHTS.get(name, 1)}
    return {DENSE: sum(shares.values()) or 1, **shares} if DENSE in scenarios else shares


def fresh_seed() -> int:
    return random.SystemRandom().randrange(10**8)


def first_seed(seed: int) -> int:
    """The first seed of the simulator for a script's --seed. Different values give ranges that do not overlap."""
    return 1 + seed * SEEDS_PER_START
