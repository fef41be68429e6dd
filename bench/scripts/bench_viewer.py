"""Part of ci/bench: how long the page of `orrery-sim view` takes to show a long run."""

import argparse
import json
import pathlib
import re
import shutil
import statistics

import pinned
from common import BUILD, CPUS, ROOT, Failure, build, fresh_folder, must, program, say, section, write_result

EVENTS_MIN = 200_000


def write_long_page(folder: pathlib.Path) -> tuple[pathlib.Path, int]:
    """The scenario `transactions`, lengthened until it has enough events. Returns the page and their number."""
    original = (ROOT / "workloads" / "scenarios" / "transactions.toml").read_text()
    scenario, page = folder / "long.toml", folder / "long.html"
    for seconds in (100, 150, 250):
        scenario.write_text(re.sub(r"(?m)^safety_seconds = .*", f"safety_seconds = {seconds}", original))
        output = must([program("orrery-sim"), "view", "--scenario", scenario, "-o", page], "orrery-sim view", timeout=900)
        events = int(re.findall(r"(\d+) events", output)[-1])
        say(f"  {seconds} virtual seconds of load: {events} events")
        if events >= EVENTS_MIN:
            return page, events
    raise Failure(f"no run had {EVENTS_MIN} events")


def first_paint(arguments: argparse.Namespace) -> None:
    if shutil.which("chromedriver") is None:
        say("viewer is left out: it needs Chromium, which `ci/deps outside` installs")
        return
    section("building")
    build("release", "orrery-sim")
    section("a long run")
    page, events = write_long_page(fresh_folder(BUILD / "bench" / "viewer"))
    command = [pinned.python("selenium"), "-B", ROOT / "tests" / "browser" / "time_paint.py", page]
    rounds = [json.loads(must(command, "time_paint.py", timeout=300)) for _ in range(arguments.rounds)]
    medians = {"events": events, "page_megabytes": page.stat().st_size / 1e6, "paint_seconds": statistics.median(rounds)}
    section(f"headless Chromium without a GPU, {CPUS} CPUs")
    say(f"{events} events, {medians['page_megabytes']:.1f} MB: painted after {medians['paint_seconds']:.2f} s (median)")
    write_result("viewer", {"command": f"ci/bench viewer --rounds {arguments.rounds}", "medians": medians, "rounds": rounds})
