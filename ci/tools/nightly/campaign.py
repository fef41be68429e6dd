"""The campaign stage of ci/nightly: runs `orrery-sim campaign` on new seeds, and says what came of them."""

import collections
import json
from collections.abc import Iterable
from typing import Any

import mix
from campaigns import markdown
from campaigns.steps import campaign_options
from common import BUILD, ROOT, Failure, program
from nightly import logs
from nightly.logs import full_lines, read

LEDGER = BUILD / "ledger"
LOG, ERRORS = "campaign.log", "campaign.errors"
# Seeds without a result: as SeedResult::finished() has it.
NO_RESULT = ("cpu-limit", "wall-limit", "out-of-memory", "killed", "no-report", "harness-crashed", "not-reproduced")


def campaign(seconds: float, seed: int, seeds: int = 0) -> str:
    """The history is in LEDGER. It begins anew with the build folder, as the record of stages does."""
    first = mix.first_seed(seed)
    out = logs.FOLDER / "campaign"
    command = [program("orrery-sim"), "campaign", *campaign_options(seconds / 60, seeds), "--first-seed", first,
               "--out", out, "--history", LEDGER, "--new-history", *(["--repository", ROOT] if (ROOT / ".git").exists() else [])]
    code = logs.begin(command, LOG, ERRORS).wait()
    if code != 0:
        raise Failure(f"{why_red(code, full_lines(LOG), full_lines(ERRORS))} (exit {code})")
    with open(out / "results.jsonl", encoding="utf-8", errors="replace") as results:
        words = green_words(map(json.loads, results), first)
    return "; ".join([words, *(line for line in full_lines(LOG) if line.startswith("matrix: "))])


def note() -> str:
    """The campaign's own report, or the end of its log if it did not get that far."""
    return "## Campaign\n\n" + str(markdown.block(read(ERRORS) + (read("campaign/report.txt") or read(LOG)[-4000:])))


def why_red(code: int, lines: list[str], errors: list[str]) -> str:
    """In a line: a campaign's verdict if that is how it ended; else what it complained of; else its last words."""
    if lines and lines[-1].startswith("verdict: ") and lines[-1].endswith(f"({code})"):
        return lines[-1]
    complaints = [line for line in lines + errors if line.startswith("orrery-sim: ")]
    return (complaints or errors or lines or ["no output"])[-1]


def green_words(results: Iterable[dict[str, Any]], first: int) -> str:
    """What became of the seeds of a campaign without a failure that is not excused."""
    def fate(result: dict[str, Any]) -> str:
        if result["outcome"] in NO_RESULT:
            return "without a result"
        if result["exit_code"] != 0:
            return "excused as known failures"
        return "run twice" if result["double_run"] == "equal" else "run once"

    counts = collections.Counter(map(fate, results))
    kinds = ("excused as known failures", "without a result")
    others = "".join(f", {counts[kind]} {kind}" for kind in kinds if counts[kind])
    green = counts["run once"] + counts["run twice"]
    return f"{green} seeds green, {counts['run twice']} of them run twice, from seed {first}{others}"
