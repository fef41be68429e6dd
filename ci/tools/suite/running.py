"""Builds what some tests need, and runs them."""

from collections.abc import Sequence

from common import BUILD, build, say, stage, target_rules
from score import Score
from suite import tiers
from suite.catalog import Test, targets_of
from suite.pool import run_pool, seconds_file


def build_for(preset: str, tests: Sequence[Test]) -> None:
    """Requires: the preset is configured."""
    known = set(target_rules(preset))
    if targets := sorted(set().union(*(targets_of(test, BUILD / preset, known) for test in tests))):
        with stage(f"building {preset}"):
            build(preset, *targets, configured=True)


def run_tests(score: Score, preset: str, tests: Sequence[Test]) -> None:
    """Requires: they are built."""
    costs = tiers.read_costs()
    with stage(f"{len(tests)} tests on {preset}"):
        passed = run_pool(score, BUILD / preset, tests, lambda test: getattr(costs.get(test.name), preset, None) or 0)
        seconds = sum(float(seconds_file(BUILD / preset, name).read_text()) for name in passed)
        say(f"CPU seconds of those that passed: {seconds:.0f}")
    if score.failures:
        say(f"`ctest --test-dir build/{preset}/pool -R NAME --output-on-failure` repeats a test")
