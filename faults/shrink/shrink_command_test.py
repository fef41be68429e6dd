"""orrery-sim shrink itself: a failure that must come (the canary) becomes small, can be interrupted, goes on; bad input."""

import json
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import time

SIMULATOR = pathlib.Path(sys.argv[1]).resolve()
LAB = pathlib.Path(sys.argv[2]).resolve()
RUNS_MAX = 2000  # Of one shrink.


def run(*words, code):
    done = subprocess.run([SIMULATOR, *map(str, words)], capture_output=True, text=True, check=False)
    assert done.returncode == code, f"{words}: exit {done.returncode}, not {code}\n{done.stdout}\n{done.stderr}"
    if words[0] == "shrink" and code == 0:
        assert int(re.search(r"(\d+) runs in", done.stdout)[1]) <= RUNS_MAX, done.stdout
    return done


def fails(*words):
    """The report of a run that ends by a broken law or a store that refuses to go on, and its exit code."""
    done = subprocess.run([SIMULATOR, *map(str, words), "--json"], capture_output=True, text=True, check=False)
    assert done.returncode in (10, 12), f"{words}: exit {done.returncode}\n{done.stdout}\n{done.stderr}"
    return json.loads(done.stdout), done.returncode


def check_small(capsule, signature):
    replayed, _ = fails("replay", capsule)
    assert replayed["signature"] == signature and replayed["reproduced"], replayed
    assert not replayed["stale"], replayed["stale"]
    text = capsule.read_text()
    assert len(text) < 16 * 1024, len(text)
    story = pathlib.Path(f"{capsule}.story.txt").read_text().splitlines()
    assert 3 < len(story) <= 30, story
    assert any("FAULT" in line for line in story), story


AIMED = """title = "Disks whose fsync lies; faults wait for moments and are aimed"
[cluster]
stores = 5
spare_stores = 1
lying_fsync = true
[run]
safety_seconds = 25
[[workload]]
name = "register"
clients = 3
[[workload]]
name = "set"
clients = 2
[[fault]]
kind = "power_loss_all"
every_seconds = 12
lasts_seconds = [0.1, 1]
[[fault]]
kind = "kill"
every_seconds = 1.5
lasts_seconds = [0.1, 1]
[[fault]]
kind = "replace_store"
every_seconds = 4
"""
# Kinds with one target, with a peer, with all others behind it.
for kind, moment, aim in (("clog_pair", "election", "there"), ("partition_isolate", "election", "leader"),
                          ("slow_link", "election", "deposed"), ("clog_one_way", "change", "there"),
                          ("pause", "install", "there")):
    AIMED += f"""[[fault]]
kind = "{kind}"
moment = "{moment}"
aim = "{aim}"
every_seconds = 1
delay_seconds = [0, 0.05]
lasts_seconds = [0.1, 1]
"""


def check_aimed():
    """Faults that waited for moments are ordinary ones in a capsule: they go, and follow stores that get other names."""
    (LAB / "aimed.toml").write_text(AIMED)
    big, small = LAB / "aimed.capsule", LAB / "aimed.small.capsule"
    wanted = {"clog_pair", "partition_isolate", "slow_link"}
    words = ("stores = 5", "spares = 1", "partition_isolate", "clog_pair")
    left = []
    for seed in range(5, 15):
        # Whether a moment comes in a run is up to its seed; a store that finds its disk damaged takes less time to shrink
        # than a vote that was forgotten.
        report, code = fails("run", "--scenario", LAB / "aimed.toml", "--seed", seed, "--capsule", big)
        if code != 12 or not wanted <= set(report["plans"]):
            continue
        assert all(word in big.read_text() for word in words), seed
        run("shrink", big, "--out", small, code=0)
        check_small(small, report["signature"])
        # A lie that tears a log may come in one run of many: whether it comes with fewer stores too is up to the seed.
        left.append([word for word in words if word in small.read_text()])
        if not left[-1]:
            return
    raise AssertionError(f"no seed became a capsule without {words}: {left}")


PLACED = """title = "Disks whose fsync lies, in a cluster with a placement driver"
[cluster]
stores = 3
placement = true
lying_fsync = true
[run]
safety_seconds = 8
[[workload]]
name = "set"
clients = 3
[[workload]]
name = "bank"
clients = 2
[[fault]]
kind = "power_loss_all"
every_seconds = 1
lasts_seconds = [0.05, 0.5]
"""


def check_placed():
    """With a placement driver the seed search comes first. It pins buggify sites, and does not depend on --jobs."""
    (LAB / "placed.toml").write_text(PLACED)
    big = LAB / "placed.capsule"
    report, _ = fails("run", "--scenario", LAB / "placed.toml", "--seed", 5, "--capsule", big)
    outs = {jobs: LAB / f"placed{jobs}.capsule" for jobs in (1, 3)}
    for jobs, out in outs.items():
        done = run("shrink", big, "--out", out, "--jobs", jobs, "--target-faults", 2, "--target-operations", 10, code=0)
        assert "; the target is reached" in done.stdout, done.stdout
        check_small(out, report["signature"])
    assert "buggify_active = 0\n" in outs[1].read_text() and "buggify_active = 0.25" in big.read_text()
    assert outs[1].read_text() == outs[3].read_text(), "who finished first made a difference"
    least = LAB / "placed-least.capsule"
    run("shrink", outs[1], "--out", least, code=0)  # A target may be reached before any site is tried.
    assert "[choices.buggify]" not in least.read_text(), "a lying fsync needs no site"


def main():
    shutil.rmtree(LAB, ignore_errors=True)
    LAB.mkdir(parents=True)
    big, small = LAB / "big.toml", LAB / "small.toml"
    # Other damage needs hundreds of writes, which no shrinker can remove.
    runs = (fails("run", "--scenario", "canary", "--seed", seed, "--capsule", big) for seed in range(1, 20))
    report, code = next((report, code) for report, code in runs if "000001.jnl is damaged" in report["words"])

    # An interrupt leaves what there is; the second start goes on, and what comes out does not depend on it.
    first = subprocess.Popen([SIMULATOR, "shrink", big, "--out", small], stdout=subprocess.DEVNULL,
                             stderr=subprocess.DEVNULL)
    tried = pathlib.Path(f"{small}.tried") / "tried.txt"
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline and not (tried.exists() and len(tried.read_text().splitlines()) > 8):
        time.sleep(0.02)
    first.send_signal(signal.SIGINT)
    assert first.wait(60) == 15, first.returncode
    run("replay", small, code=code)
    again = run("shrink", big, "--out", small, code=0)
    assert "known from an earlier start" in again.stdout, again.stdout
    check_small(small, report["signature"])
    straight = LAB / "straight.toml"
    run("shrink", big, "--out", straight, "--jobs", 2, code=0)
    assert straight.read_text() == small.read_text(), "who finished first made a difference"
    assert len(small.read_text()) < len(big.read_text()) / 5
    assert "What was done:\n  from workloads " in again.stdout, again.stdout

    # A target ends the shrink early, with a capsule that fails.
    enough = LAB / "enough.toml"
    assert "; the target is reached" in run("shrink", big, "--out", enough, "--target-faults", 5, code=0).stdout
    assert enough.read_text().count("[[fault]]") <= 5
    assert fails("replay", enough)[0]["signature"] == report["signature"]
    run("shrink", big, "--target-operations", -1, code=1)

    # Bad input, each with the word that says what is wrong.
    cut = LAB / "cut.toml"
    cut.write_text(big.read_text()[:2000])
    assert "cut.toml" in run("shrink", cut, code=1).stderr
    other = LAB / "other.toml"
    other.write_text(big.read_text().replace("version = 1", "version = 99", 1))
    assert "version" in run("shrink", other, code=1).stderr
    assert "nowhere.toml" in run("shrink", LAB / "nowhere.toml", code=1).stderr
    run("shrink", code=1)
    run("shrink", big, "--scenario", "canary", code=1)
    assert "nowhere" in run("shrink", "--scenario", "nowhere", code=1).stderr
    assert "fails too" in run("shrink", small, "--clean", SIMULATOR, "--out", LAB / "x.toml", code=16).stderr
    assert "cannot" in run("shrink", small, "--out", "/dev/full/x.toml", code=14).stderr
    kept, alias = small.read_text(), LAB / "alias.toml"
    alias.symlink_to(small)
    for own in (small, alias):
        assert "names the input capsule" in run("shrink", small, "--out", own, code=1).stderr
        assert small.read_text() == kept
    assert "no report" in run("shrink", small, "--program", "/bin/true", "--out", LAB / "y.toml", code=14).stderr
    passing = LAB / "passing.toml"
    run("run", "--scenario", "quiet", "--seed", 1, "--capsule", passing, code=0)
    assert "passes" in run("shrink", passing, code=1).stderr
    check_aimed()
    check_placed()
    print("shrink: all good")


main()
