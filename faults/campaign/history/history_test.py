#!/usr/bin/env python3
"""Shards, `merge`, the history and campaigns of a program, with real processes on small scenarios.

usage: history_test.py ORRERY_SIM [unittest's arguments]
"""
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

SIM = os.path.abspath(sys.argv.pop(1))
NO_PROGRESS, HARNESS, UNDECIDED, NOT_REPRODUCED = 11, 14, 15, 16
TINY = 'title = "t"\n[run]\nsafety_seconds = 1\n[[workload]]\nname = "register"\nclients = 2\n'
FAULT = '[[fault]]\nkind = "{}"\nevery_seconds = 0.2\nlasts_seconds = [0.05, 0.1]\n'
# Runs out of its events, always in the same phase.
FAILS = TINY.replace("[run]\nsafety_seconds = 1",
                     "[cluster]\nrandom_knobs = false\n[run]\nsafety_seconds = 60\nevents_max = 5000")
CALM = 'title = "t"\n[cluster]\nstores = 3\nplacement = true\nrandom_knobs = false\n'


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write("s/tiny.toml", TINY + FAULT.format("kill"))
        self.write("s/fails.toml", FAILS)

    def write(self, name, text):
        (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / name).write_text(text)

    def read(self, name):
        return (self.folder / name).read_text()

    def load(self, name):
        return json.loads(self.read(name))

    def results(self, out):
        return [json.loads(line) for line in self.read(f"{out}/results.jsonl").splitlines()]

    def contents(self, name):
        return {str(path.relative_to(self.folder / name)): path.read_bytes()
                for path in (self.folder / name).rglob("*") if path.is_file()}

    def start(self, line):
        process = subprocess.Popen([SIM, *shlex.split(line)], cwd=self.folder, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def sim(self, line, code=0):
        done = subprocess.run([SIM, *shlex.split(line, comments=True)], cwd=self.folder, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=600)
        self.assertEqual(done.returncode, code, f"{line}\n{done.stdout}")
        return done.stdout

    def campaign(self, line, code=0):
        return self.sim(f"campaign --scenarios-dir s --canary-seeds 0 {line}", code)

    def shards(self, run, count, line, code=0):
        for index in range(count):
            self.campaign(f"--run {run} --shard {index}/{count} --out {run}/{index} {line}", code)

    def failure(self):
        [failure] = self.load("history/failures.json")["failures"]
        return failure

    def commit(self, message):
        git = ["git", "-C", self.folder, "-c", "user.name=t", "-c", "user.email=t@example.invalid", "-c", "commit.gpgsign=false"]
        subprocess.run([*git, "init", "-q"], check=True, capture_output=True)
        subprocess.run([*git, "commit", "-q", "--allow-empty", "-m", message], check=True, capture_output=True)


class Shards(Case):
    def test_three_shards_merge_into_the_counts_of_one_campaign(self):
        line = "--scenarios tiny,fails --seeds 4 --new-history"
        self.campaign(f"{line} --run night --history one --out whole", NO_PROGRESS)
        self.shards("night", 3, f"{line} --history three --jobs 1", NO_PROGRESS)
        self.assertFalse((self.folder / "three").exists(), "a shard does not write the history")
        text = self.sim("merge night/0 night/1 night/2 --history three --new-history --out report", NO_PROGRESS)

        def runs(*outs):
            return sorted((r["scenario"], r["seed"], r["fingerprint"]) for out in outs for r in self.results(out))

        def counts(history):
            run = self.load(f"{history}/runs/night.json")
            return run["seeds"], {signature: failure["seeds"] for signature, failure in run["failures"].items()}

        self.assertEqual(runs("whole"), runs("night/0", "night/1", "night/2"))
        self.assertEqual(counts("one"), counts("three"))
        self.assertEqual(counts("three")[0], {"tiny": 4, "fails": 4})
        self.assertEqual(self.load("one/ledger.json"), self.load("three/ledger.json"))
        self.assertEqual(self.load("whole/matrix.json"), self.load("report/matrix.json"))
        self.assertEqual([self.results(f"night/{index}")[0]["scenario"] for index in (0, 1)], ["tiny", "fails"])
        self.assertEqual(text, self.read("report/report.txt"))
        self.assertTrue(text.startswith("verdict: liveness (11)\n"), text)
        [page] = re.findall(r'<a href="([^"]+)">View the timeline', self.read("report/report.html"))
        self.assertTrue((self.folder / "report" / page).exists())

        before = self.contents("three")
        self.assertIn("holds the run night already", self.sim("merge night --history three --out again", NO_PROGRESS))
        self.assertEqual(self.contents("three"), before)
        self.assertEqual(self.read("again/failures.json"), self.read("three/failures.json"))
        self.assertIn("holds the run night already", self.campaign(f"{line} --run night --history three", 1))

    def test_a_dropped_shard_is_undecided_until_it_arrives(self):
        self.shards("night", 3, "--scenarios tiny --seeds 3")
        shutil.move(self.folder / "night/1", self.folder / "late")
        text = self.sim("merge night --history history --new-history --out report", UNDECIDED)
        for report in (text, self.read("report/report.html"), self.read("report/junit.xml"), self.read("history/index.html")):
            self.assertIn("1 of 3 shards is missing: number 1.", report)
        self.assertFalse((self.folder / "history/ledger.json").exists())

        waiting = self.start("merge night/0 night/1 night/2 --history history --wait-minutes 10")
        self.assertIn("waiting for the shards", waiting.stdout.readline())
        shutil.move(self.folder / "late", self.folder / "night/1")
        self.assertEqual(waiting.wait(timeout=300), 0)
        self.assertEqual([night["seeds"] for night in self.load("history/ledger.json")["nights"]], [3])
        self.assertTrue(self.load("history/runs/night.json")["complete"])

        self.write("night/1/shard.json", json.dumps(self.load("night/1/shard.json") | {"ending": "running"}))
        self.assertIn("Shard 1/3 was killed", self.sim("merge night --wait-minutes 0.001", UNDECIDED))
        self.assertIn("there is no shard in nowhere", self.sim("merge nowhere", UNDECIDED))

    def test_scenarios_without_a_seed_are_named(self):
        names = [f"part{number:03}" for number in range(200)]
        for name in names:
            self.write(f"many/{name}.toml", TINY)
        line = "campaign --scenarios-dir many --canary-seeds 0 --jobs 1 --out out"
        self.sim(f"{line} --seeds 1 --minutes 0.00001", UNDECIDED)
        # One seed by hand, so that the test does not depend on what fits into a time.
        self.write("out/results.jsonl", self.sim("run --scenarios-dir many --scenario part007 --json"))
        plain = self.sim(f"{line} --seeds 1 --minutes 0.00001 --resume")
        merged = self.sim("merge out")
        for report in (plain, merged, self.read("out/report.html")):
            self.assertIn(", ".join(name for name in names if name != "part007"), report)

    def test_files_that_only_look_like_scenarios_are_named_and_hidden_ones_are_not(self):
        strays = ("b.TOML", "c.toml.txt", "d")
        for name in ("a.toml", *strays):
            self.write(f"mac/{name}", TINY)
        for name in ("._a.toml", "README.md", "notes.txt"):
            self.write(f"mac/{name}", "no scenario")
        for name in ("mac/deep/er/e.toml", "mac/.git/f.toml", "elsewhere/g.toml"):
            self.write(name, TINY)
        (self.folder / "mac/linked").symlink_to("../elsewhere")
        self.sim("campaign --scenarios-dir mac --canary-seeds 0 --seeds 1 --out out")
        self.assertEqual(re.findall(r'"(.*)" is a folder', self.read("out/report.txt")), ["deep", "linked"])
        self.assertEqual(tuple(re.findall(r'"(.*)" looks like a scenario', self.read("out/report.txt"))), strays)

    def test_seeds_are_fresh_unless_only_their_number_is_given(self):
        def first_seed(line, code=0):
            shutil.rmtree(self.folder / "out", ignore_errors=True)
            self.said = self.campaign(f"--scenarios tiny --out out {line}", code)
            return self.load("out/shard.json")["campaign"]["first_seed"]

        self.assertEqual(first_seed("--seeds 1 --ledger ledger"), 1)
        self.assertRegex(self.said, "warning: .*--first-seed")
        self.assertEqual(first_seed("--seeds 1 --run a --first-seed 7 --ledger ledger"), 7)
        self.assertNotIn("warning", self.said)
        self.assertEqual(first_seed("--seeds 1 --run a"), first_seed("--seeds 1 --run a"))
        fresh = [first_seed("--seeds 1 --history history --new-history") for _ in range(2)]
        fresh += [first_seed("--minutes 0.00001", UNDECIDED) for _ in range(2)]
        self.assertEqual(len({1, *fresh}), 5)
        self.campaign("--scenarios tiny --out out --seeds 1 --resume")
        self.assertEqual([result["seed"] for result in self.results("out")], fresh[-1:])


class BadInput(Case):
    def test_it_is_refused_with_its_cause_and_the_history_is_unchanged(self):
        self.campaign("--scenarios tiny --seeds 1 --run first --history history --new-history")
        self.shards("night", 2, "--scenarios tiny --seeds 2")
        history, record, results = self.contents("history"), self.read("night/1/shard.json"), self.read("night/1/results.jsonl")

        def refused(cause, line="merge night --history history"):
            self.assertIn(cause, self.sim(line, 1))
            self.assertEqual(self.contents("history"), history)

        def edited(**changes):
            shard = json.loads(record)
            return json.dumps(shard | {"campaign": shard["campaign"] | changes})

        other_build = json.loads(record)["campaign"]["build"] | {"commit": "0" * 40}
        other_module = json.loads(record)["campaign"]["build"] | {"modules": "1" * 16}
        for name, text, cause in (
                ("shard.json", edited(program="0" * 16), "night/1 do not add up: they are shards of different programs"),
                ("shard.json", edited(build=other_module), "different programs"),
                ("shard.json", edited(scenario_hashes=""), "different scenarios"),
                ("shard.json", edited(run="other"), "different runs (night and other)"),
                ("shard.json", edited(run="../x"), "night/1/shard.json: campaign.run: a run's name has"),
                ("shard.json", self.read("night/0/shard.json"), "night/0 and night/1 both hold shard 0"),
                ("shard.json", record[:200], "night/1/shard.json: is truncated"),
                ("results.jsonl", results[:200], "night/1/results.jsonl: is truncated"),
                ("results.jsonl", "", "night/1/results.jsonl: is truncated"),
                ("results.jsonl", results[:200] + "\n", "night/1/results.jsonl:1: not the result of a run"),
                ("results.jsonl", self.read("night/0/results.jsonl"), "night/1/results.jsonl:1: is not a seed of shard 1")):
            with self.subTest(cause):
                self.write(f"night/1/{name}", text)
                refused(cause)
            self.write("night/1/shard.json", record)
            self.write("night/1/results.jsonl", results)
        self.write("night/1/shard.json", edited(build=other_build))
        refused("Only their build may write the history", "merge night/1 --history history")
        self.write("night/1/shard.json", edited(run="first", program="0" * 16))
        refused("holds a run first that another program made", "merge night/1 --history history")
        (self.folder / "night/1/shard.json").unlink()
        refused("night/1 has results but no shard.json")
        refused("--repository nowhere: ", "merge night/0 --history history --repository nowhere")

        (self.folder / "empty").mkdir()
        for missing in ("empty", "absent"):
            refused(f"{missing} holds no history of campaigns", f"merge night/0 --history {missing}")
            self.assertIn("--new-history", self.campaign(f"--seeds 1 --history {missing}", 1))
        self.assertEqual((self.contents("empty"), (self.folder / "absent").exists()), ({}, False))
        self.write("history/runs/first.json", self.read("history/runs/first.json")[:100])
        history = self.contents("history")
        refused("history/runs/first.json: is truncated", "merge night/0 --history history --new-history")

    def test_flags_that_do_not_fit(self):
        self.write("joins.toml", 'title = "t"\n[cluster]\nplacement = true\njoins = true\n')
        for line, cause in (("--shard 0/2 --out o", "--run"), ("--shard 0/2 --run r", "--out"),
                            ("--shard 2/2 --run r --out o", "numbered from 0 to 1"),
                            ("--shard 0/3 --run r --out o", "leaves some without any"), ("--run ''", "a run's name"),
                            ("--shard 0/2 --run r --out o --ledger l", "--ledger"), ("--history h --ledger l", "--ledger"),
                            ("--history ''", "is empty"), ("--new-history", "--history"),
                            ("--scenarios joins.toml --out o -- true", "without cluster.joins"),
                            ("--scenarios tiny --out o -- true", "cluster.placement"), ("--double-run -- true", "real time")):
            with self.subTest(line):
                self.assertIn(cause, self.campaign(f"--seeds 2 {line}", 1))


class Nights(Case):
    def test_a_programs_bug_switched_on_off_and_on_passes_through_every_state(self):
        self.write("s/calm.toml", CALM)
        # It also leaves a process behind, which must not keep the seed from ending.
        self.write("app.sh", 'sleep 900 &\ntest -n "$REDIS_URL" || exit 9\ntest -e idle || redis-cli -u "$REDIS_URL" ping\n'
                             'test -e bug || exit 0\n'
                             'printf "<script>alert(1)</script>\\n::error::\\033[2J\\n"\nexit 3\n')
        states = []

        def night(bug, seeds):
            name = f"n{len(states)}"
            (self.folder / "bug").unlink(missing_ok=True)
            if bug:
                self.write("bug", "")
            text = self.campaign(f"--scenarios calm --seeds {seeds} --run {name} --label {name} --out {name} --history history "
                                 "--new-history -- sh app.sh", 10 if bug else 0)
            states.append((self.failure()["previous_state"], self.failure()["state"]))
            return text

        text = night(True, 1)
        self.assertIn("1 x program/exit-3 (new)", text)
        self.assertIn("\n  | ::error::\\x1b[2J\n", text)
        for page in ("n0/report.html", "history/index.html"):
            self.assertIn("&lt;script&gt;alert(1)", self.read(page))
            self.assertNotIn("<script", self.read(page))
        self.assertIn("<script>", self.read(re.search(r"Its output is in (\S+)", text)[1]))
        self.assertIn("the command exited with 3", self.sim(re.search(r"orrery-sim (replay \S+\.recording)", text)[1]))
        self.assertIn("quiet: program/exit-3", night(False, 1))
        self.assertEqual(list((self.folder / "n1").glob("*.recording")), [])
        self.assertIn("gone: program/exit-3", night(False, 4))
        self.assertIn("1 x program/exit-3 (regressed)", night(True, 1))
        self.assertEqual(states, [(None, "open"), ("open", "quiet"), ("quiet", "gone"), ("gone", "open")])
        self.assertEqual((self.failure()["first_seen"]["run"], self.failure()["last_seen"]["run"]), ("n0", "n3"))
        self.assertEqual(re.findall(r'<rect class="(\w+)"', self.read("history/index.html")),
                         ["rate", "rate", "open", "quiet", "gone", "open"])
        self.assertFalse([name for name in self.contents("history") if "recording" in name], "they may hold passwords")
        (self.folder / "bug").rename(self.folder / "idle")
        self.assertIn("your program never used", self.campaign("--scenarios calm --seeds 1 --out no -- sh app.sh", UNDECIDED))
        self.assertIn("cannot start absent", self.campaign("--scenarios calm --seeds 1 --out none -- absent", 1))

    def test_a_capsule_is_replayed_first_and_is_gone_only_on_evidence(self):
        line = "--scenarios fails --seeds 2 --history history --repository ."
        self.commit("first")
        self.campaign(f"{line} --run found --new-history", NO_PROGRESS)
        failure = self.failure()
        capsule = "history/" + failure["examples"][0]["capsule"]

        # Fresh seeds no longer meet it, but its capsule does.
        self.write("s/fails.toml", TINY)
        self.commit(f"a fix of {failure['id']} that does not work")
        self.campaign("--scenarios fails --seeds 2 --history history --run hidden --shard 0/2 --out hidden/0", NO_PROGRESS)
        self.campaign("--scenarios fails --seeds 2 --history history --run hidden --shard 1/2 --out hidden/1")
        text = self.sim("merge hidden --history history --repository .", NO_PROGRESS)
        self.assertIn(f"open: {failure['signature']} (known), id {failure['id']}\n", text)
        by_file, by_id = re.findall(r"orrery-sim (replay .*)", text)
        self.assertIn(f"replay {failure['id']} --history history", by_id)
        for command in (by_file, by_id):
            self.sim(command, NO_PROGRESS)
        self.assertIn("history has no failure 0123abcd", self.sim("replay 0123abcd", 1))
        self.assertEqual(self.load("history/runs/hidden.json")["failures"], {}, "a replay does not count towards rates")
        self.write("known.toml", f'[[failure]]\nsignature = "{failure["signature"]}"\nreason = "planted"\nexpires = 2999-01-01\n')
        self.campaign(f"{line} --known-failures known.toml")
        self.assertEqual((self.failure()["state"], self.failure()["known"]), ("open", "Excused until 2999-01-01: planted"))

        # As if the stores had been changed to need fewer events. The commit above is older than its last sighting.
        short = self.read(capsule).replace("safety_seconds = 60", "safety_seconds = 1")
        self.write(capsule, short.replace("events_max = 5000", "events_max = 50000000"))
        self.campaign(f"{line} --run passes")
        self.assertEqual([(replay["outcome"], replay["passes"]) for replay in self.load("history/runs/passes.json")["replays"]],
                         [("passed", 21)])
        self.assertEqual(self.failure()["state"], "quiet")
        self.commit(f"mend {failure['id']}")
        self.assertIn("was not replayed to the end: no time was left", self.campaign(f"{line} --minutes 0.00001", UNDECIDED))
        self.assertEqual(self.failure()["state"], "quiet")
        self.write(capsule, "of a version that cannot be read")  # Its seed stands in for it.
        self.sim(by_id, NOT_REPRODUCED)
        self.assertRegex(self.campaign(line), r"\ngone: .*\n  Nothing failed, and commit \w{12} names it")
        self.assertFalse((self.folder / capsule).exists(), "a whole capsule goes with its failure")
        self.sim(by_id, NOT_REPRODUCED)

        # The bug returns, and no fresh seed meets it.
        self.write("s/fails.toml", FAILS)
        self.assertIn("(regressed)", self.campaign("--scenarios tiny --seeds 1 --history history", NO_PROGRESS))
        self.sim(by_id, NO_PROGRESS)

    def test_a_ledger_is_taken_over(self):
        self.campaign("--scenarios fails --seeds 2 --ledger history --label old", NO_PROGRESS)
        [old] = self.load("history/ledger.json")["nights"]
        self.assertEqual(set(old), {"label", "seeds", "failures"}, "as 0.3.0 writes it")
        self.assertIn("(known)", self.campaign("--scenarios fails --seeds 1 --history history --run new", NO_PROGRESS))
        self.assertEqual((self.failure()["first_seen"]["commit"], self.failure()["last_seen"]["run"]), ("old", "new"))
        self.assertEqual(self.load("history/ledger.json")["nights"][0], old)
        self.assertEqual(self.load("history/ledger.json")["scenarios"]["fails"]["seeds"], 3)

    def test_a_fault_that_was_removed_on_purpose_can_be_retired(self):
        self.write("s/tiny.toml", TINY + FAULT.format("pause"))
        self.campaign("--scenarios tiny --seeds 32 --first-seed 1 --history history --new-history")
        self.write("s/tiny.toml", TINY)
        self.shards("night", 1, "--scenarios tiny --seeds 32 --first-seed 1 --history history")
        text = self.sim("merge night --history history", HARNESS)
        self.assertIn("RED: plan pause was not seen", text)
        self.assertIn("RED: plan pause was not seen", self.sim("merge night --history history", HARNESS))
        # Silence adds up, so further seeds may also name a rarer probe that only the pauses reached.
        shutil.copytree(self.folder / "history", self.folder / "unretired")
        text = self.campaign("--scenarios tiny --seeds 32 --first-seed 1 --history unretired", HARNESS)
        self.assertIn("RED: plan pause was not seen", text)
        self.write("known.toml", '[[retired]]\nreason = "no more pauses"\n' + re.search(r"names = .*", text)[0])
        self.campaign("--scenarios tiny --seeds 32 --first-seed 1 --history history --known-failures known.toml")
        self.assertNotIn("plan pause", self.load("history/ledger.json")["scenarios"]["tiny"]["seen"])


class Killed(Case):
    def kill_merge_at(self, name):
        """A file is written as NAME.new and then renamed. A full pipe in that place holds the writer there."""
        draft = (self.folder / "history" / f"{name}.new").resolve()
        draft.parent.mkdir(parents=True, exist_ok=True)
        os.mkfifo(draft)
        pipe = os.open(draft, os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, pipe)
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(pipe, bytes(4096))
        merge = self.start("merge night --history history")
        while not any(os.path.realpath(link) == str(draft) for link in pathlib.Path(f"/proc/{merge.pid}/fd").iterdir()):
            self.assertIsNone(merge.poll(), f"it ended without writing {name}")
            time.sleep(0.01)
        merge.kill()
        merge.wait()
        draft.unlink()
        draft.write_text('{"half')

    def test_a_merge_that_is_killed_at_any_write_is_finished_by_the_next(self):
        self.campaign("--scenarios tiny --seeds 1 --history before --new-history")
        self.shards("night", 2, "--scenarios fails --seeds 2", NO_PROGRESS)
        shutil.copytree(self.folder / "before", self.folder / "whole")
        self.sim("merge night --history whole", NO_PROGRESS)
        before, whole = self.contents("before"), self.contents("whole")
        written = [name for name in whole if whole[name] != before.get(name)]
        self.assertEqual(len(written), 6, written)  # A capsule, its story, the run, the ledger, the list and the page.
        for name in written:
            with self.subTest(name):
                shutil.rmtree(self.folder / "history", ignore_errors=True)
                shutil.copytree(self.folder / "before", self.folder / "history")
                self.kill_merge_at(name)
                self.sim("merge night --history history", NO_PROGRESS)
                self.assertEqual(self.contents("history"), whole)


if __name__ == "__main__":
    unittest.main()
