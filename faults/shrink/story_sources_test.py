"""The trace and the histories of a real run agree on names, times and timestamps, and tracing changes nothing."""

import json
import pathlib
import re
import shutil
import subprocess
import sys

SIMULATOR = pathlib.Path(sys.argv[1]).resolve()
LAB = pathlib.Path(sys.argv[2]).resolve()

SCENARIO = """title = "Transfers, operations outside the history, and batches, while regions split"
[cluster]
stores = 3
placement = true
[run]
safety_seconds = 3
[[workload]]
name = "reread"
clients = 2
[[workload]]
name = "bank"
clients = 2
[[workload]]
name = "register"
clients = 2
[[fault]]
kind = "split_region"
every_seconds = 0.5
"""


def run(*words):
    done = subprocess.run([SIMULATOR, "run", "--json", *map(str, words)], capture_output=True, text=True, check=False)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def read_trace(path):
    """Each line as (nanoseconds, actor, kind, text)."""
    lines = [line for line in path.read_text().splitlines() if re.match(r" *\d+\.\d{9} ", line)]
    rows = [[*line.split(None, 4), ""][:5] for line in lines]
    return [(int(row[0].replace(".", "")), *row[2:]) for row in rows]


def acknowledged(name):
    events = map(json.loads, (LAB / f"{name}.jsonl").read_text().splitlines())
    return [event for event in events if event.get("type") == "ok" and "ordinal" in event]


def check_operations(trace):
    ends = {}
    for time, actor, kind, text in trace:
        if kind == "client":
            ends[actor, int(text.split("#")[1].split(":")[0])] = (time, text)
    assert any(text.startswith("recall") for _, text in ends.values())
    for name in ("reread0", "bank1", "register2"):
        assert acknowledged(name), name
        for event in acknowledged(name):
            time, text = ends[event["client"], event["ordinal"]]
            assert event["time"] == time, (event, text)
            if name == "reread0":
                assert text.startswith(f"put key {int(event['ops'][0][1].split('/')[1])} #"), (event, text)


def check_requests(trace):
    transfers = [event for event in acknowledged("bank1") if "commit_ts" in event]
    assert transfers
    prewrites = [(actor, text) for _, actor, _, text in trace if " done KvPrewrite " in text and " -> ok" in text]
    for event in transfers:
        own = [text for actor, text in prewrites if actor.startswith(event["client"] + "/")]
        for _, account, _ in event["ops"]:
            assert any(f'key="{account}"' in text and f"start_version={event['start_ts']}" in text for text in own), event


def check_faults(trace):
    faults = [text for _, actor, _, text in trace if actor == "nemesis"]
    assert faults
    assert all(re.fullmatch(r"split_region#\d+ region \d+", text) for text in faults), faults


def check_violation():
    """Every seed of the canary fails; some by an invariant, others by a store that refuses its disk."""
    for seed in range(1, 21):
        report = run("--scenario", "canary", "--seed", seed, "--trace", LAB / "canary.txt")
        lines = [(kind, text) for _, actor, kind, text in read_trace(LAB / "canary.txt") if actor == "invariant"]
        expected = f"{report['outcome']}: {report['words'].splitlines()[0]}"
        assert lines[-1] == ("verdict", expected), lines
        if lines[:-1] == [("violation", expected)]:
            return
    raise AssertionError("no trace has the line of an invariant")


def check_story():
    """The story of a run that is left as it is gives each operation the time and the value of the history."""
    checked = 0
    for seed in range(1, 31):  # Only a failure about the set tells of its operations.
        capsule = LAB / f"story{seed}.toml"
        subprocess.run([SIMULATOR, "shrink", "--scenario", "canary", "--seed", str(seed), "--target-operations", "1000000",
                        "--out", capsule], capture_output=True, check=True)
        subprocess.run([SIMULATOR, "replay", capsule, "--histories", LAB], capture_output=True, check=False)
        history = {(event["client"], event["ordinal"]): event for event in acknowledged("set0")}
        story = pathlib.Path(f"{capsule}.story.txt").read_text()
        for seconds, client, ordinal, added in re.findall(r"([\d.]+) s  (set0/\w+): add key 0 #(\d+): ok, (\d+) added", story):
            event = history[client, int(ordinal)]
            assert int(seconds.replace(".", "")) == event["time"] // 1_000_000, (seconds, event)
            assert int(added) == event["ops"][0][-1], (added, event)
            checked += 1
        if seed >= 3 and checked > 10:
            return
    raise AssertionError(f"only {checked} operations were checked")


def main():
    shutil.rmtree(LAB, ignore_errors=True)
    LAB.mkdir(parents=True)
    (LAB / "scenario.toml").write_text(SCENARIO)
    common = ("--scenario", LAB / "scenario.toml", "--seed", 1)
    traced = run(*common, "--trace", LAB / "trace.txt", "--debug", "--histories", LAB)
    assert traced["outcome"] == "ok", traced["words"]
    assert traced["fingerprint"] == run(*common)["fingerprint"]
    trace = read_trace(LAB / "trace.txt")
    check_operations(trace)
    check_requests(trace)
    check_faults(trace)
    check_violation()
    check_story()


main()
