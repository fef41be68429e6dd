"""`orrery-sim explain` on real runs, as a user calls it."""

import json
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

SIMULATOR = sys.argv.pop(1)

SCENARIO = """title = "Transfers while regions split and stores die"
[cluster]
stores = 3
placement = true
[run]
safety_seconds = 4
[[workload]]
name = "bank"
clients = 3
[[fault]]
kind = "split_region"
every_seconds = 0.5
[[fault]]
kind = "kill"
every_seconds = 1
[[fault]]
kind = "partition_halves"
every_seconds = 1
"""


def call(*words, **more):
    return subprocess.run([SIMULATOR, *map(str, words)], capture_output=True, text=True, check=False, **more)


class Case(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.lab = pathlib.Path(folder.name)

    def explain(self, *words):
        done = call("explain", *words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def refused(self, *words):
        done = call("explain", *words)
        self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr)
        return done.stderr


class Failing(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.capsule = cls.lab / "failure.toml"
        for seed in range(1, 21):
            cls.source = ("--scenario", "canary", "--seed", seed)
            report = json.loads(call("run", "--json", *cls.source, "--capsule", cls.capsule).stdout)
            if report["outcome"] == "durable-log-kept":
                cls.events = report["events"]
                return
        raise AssertionError("no seed of the canary loses a log")

    def test_the_violation_comes_with_the_fault_before_it(self):
        text = self.explain(*self.source)
        self.assertRegex(text, rf"first false here:\n +[\d.]+ +{self.events} invariant +violation durable-log-kept")
        self.assertRegex(text, r"(?s)History of region \d+.* crash +power_loss.* starts in term .*\n>> .* violation")

    def test_the_cause_is_named_with_its_store_and_file(self):
        text = self.explain(*self.source)
        store = re.search(r"store (\d) started with", text)[1]
        self.assertRegex(text, rf"store {store} lost \d+ bytes of engine/\S+ that it had synced.*: its disk ignores fsync")
        report = call("run", *self.source).stdout
        self.assertRegex(report, rf"\nstore {store} lost \d+ bytes .*\n(store .*\n)*repro: .*  # commit \w+")

    def test_gdb_stops_in_the_check_that_fails_and_knows_the_fibers(self):
        done = call("explain", self.capsule, "--break-at", "violation", input="info locals\nfibers operator\nkill\nquit\n")
        self.assertRegex(done.stdout, r"Stopped at the violation.*\n#\d+ .*orrery::faults::", done.stderr)
        self.assertIn("scheduler 0x", done.stdout, done.stderr)
        lacks_variables = bool(re.search("No locals|No symbol table", done.stdout + done.stderr))
        self.assertEqual("build/dev/orrery-sim" in done.stdout, lacks_variables)

    def test_a_capsule_is_explained_as_its_seed(self):
        lines = [self.explain(*source).split("\nMore:")[0] for source in (self.source, [self.capsule])]
        self.assertEqual(*(text.split("\n", 1)[1] for text in lines))

    def test_a_capsule_that_shows_another_failure_gets_a_warning(self):
        other = self.lab / "other.toml"
        other.write_text(re.sub(r'(?m)^signature = .*', 'signature = "safety/one-leader"', self.capsule.read_text()))
        for command in (["explain"], ["view", "-o", self.lab / "page.html"]):
            self.assertIn("expects safety/one-leader, but this run shows safety/durable-log-kept", call(*command, other).stderr)
            self.assertNotIn("expects", call(*command, self.capsule).stderr)

    def test_gdb_stops_at_the_same_place_every_time(self):
        stops = set()
        for source in (self.source, [self.capsule]):
            done = call("explain", *source, "--break-at", 1000, input="backtrace\nkill\nquit\n")
            self.assertIn("SIGTRAP", done.stdout, done.stderr)
            self.assertIn("orrery::sim::", done.stdout)
            stops.update(re.findall(r"Stopped at event 1000: .*", done.stderr))
        self.assertEqual(len(stops), 1, stops)

    def test_stop_at_needs_a_workload_of_the_run(self):
        (self.lab / "bank.toml").write_text(SCENARIO)
        for source in (("run", "--scenario", self.lab / "bank.toml"), ("replay", self.capsule)):
            for name, complaint in (("bnak:wrong-total", 'no workload "bnak"; it has '), ("bank:", "names no invariant")):
                done = call(*source, "--stop-at", name)
                self.assertEqual((done.returncode, done.stdout), (1, ""))
                self.assertIn(complaint, done.stderr)

    def test_a_fault_that_never_begins_gets_a_warning(self):
        for start, warnings in ((0.1, 0), (0.2, 1)):
            (self.lab / "late.toml").write_text(
                f'title = "Late"\n[run]\nsafety_seconds = 0.2\n[[fault]]\nkind = "kill"\nstart_seconds = {start}\n')
            done = call("run", "--scenario", self.lab / "late.toml")
            self.assertEqual((done.returncode, done.stderr.count('the fault "kill" never begins')), (0, warnings), done.stderr)

    def test_bad_input_is_named(self):
        cut = self.lab / "cut.toml"
        cut.write_bytes(self.capsule.read_bytes()[:-200])
        self.assertIn("cut.toml", self.refused(cut))
        self.assertIn("absent.toml", self.refused(self.lab / "absent.toml"))
        (self.lab / "bank.toml").write_text(SCENARIO)
        self.assertIn("name it with --scenario", self.refused(self.lab / "bank.toml"))
        self.assertIn('"abc" is not a whole number', self.refused(self.capsule, "--txn", "abc"))
        self.assertIn('"soon" is neither', self.refused(self.capsule, "--break-at", "soon"))
        self.assertIn("the run passes", self.refused("--scenario", "quiet", "--break-at", "violation"))
        self.assertIn("nowhere", self.refused("--scenario", "nowhere"))
        self.assertIn("the run has no region 77", self.refused(*self.source, "--region", 77))
        self.assertIn("nearby are", self.refused(*self.source, "--key", "counter/"))
        self.assertIn("needs gdb", call("explain", *self.source, "--break-at", 1, env={"PATH": str(self.lab)}).stderr)


class Passing(Case):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        (cls.lab / "bank.toml").write_text(SCENARIO)
        cls.source = ("--scenario", cls.lab / "bank.toml", "--seed", 1)
        done = call("run", *cls.source, "--histories", cls.lab, "--trace", cls.lab / "trace.txt")
        assert done.returncode == 0, done.stdout + done.stderr
        events = map(json.loads, (cls.lab / "bank0.jsonl").read_text().splitlines())
        cls.transfers = [event for event in events if event.get("type") == "ok" and "commit_ts" in event]
        assert cls.transfers

    def test_a_transaction_is_told_as_the_history_has_it(self):
        transfer = self.transfers[len(self.transfers) // 2]
        text = self.explain(*self.source, "--txn", transfer["start_ts"])
        self.assertIn(f"start_ts {transfer['start_ts']}: {transfer['client']} transfer ", text)
        self.assertIn("KvPrewrite region ", text)
        for _, account, _ in transfer["ops"]:
            self.assertIn(f'key "{account}" start_ts {transfer["start_ts"]} commit_ts {transfer["commit_ts"]}', text)

    def test_a_key_has_every_acknowledged_commit(self):
        account = self.transfers[-1]["ops"][0][1]
        text = self.explain(*self.source, "--key", account)
        for transfer in self.transfers:
            if any(key == account for _, key, _ in transfer["ops"]):
                self.assertRegex(text, rf'commit +key "{account}" start_ts {transfer["start_ts"]} ')
        self.assertRegex(text, r"nemesis +fault")

    def test_a_region_has_its_splits_and_leaders(self):
        text = self.explain(*self.source, "--region", 3, "--lines", 200)
        self.assertRegex(text, r"split +region 3 -> region \d+ \[txn:")
        self.assertRegex(text, r"leader +region 3 term \d+")

    def test_checking_after_every_operation_changes_nothing(self):
        reports = [json.loads(call("run", "--json", *self.source, *more).stdout)
                   for more in ([], ["--stop-at", "bank:wrong-total"])]
        self.assertEqual(*((report["outcome"], report["fingerprint"]) for report in reports))

    def test_clients_have_one_name(self):
        lines = (self.lab / "trace.txt").read_text().splitlines()
        self.assertTrue(any(" nemesis " in line and " bank0/client" in line for line in lines))
        self.assertEqual([line for line in lines if re.search(r"(?<!/)\bclient\d", line) and " machine " not in line], [])

    def test_correct_stores_show_no_anomaly_and_tracing_changes_nothing(self):
        for scenario in ("transactions", "redis", "tikv", "merges"):
            run = ("run", "--json", "--scenario", scenario, "--seed", 1)
            traced = json.loads(call(*run, "--trace", self.lab / "other.txt", "--debug").stdout)
            self.assertEqual(traced["fingerprint"], json.loads(call(*run).stdout)["fingerprint"], scenario)
            trace = (self.lab / "other.txt").read_text()
            self.assertTrue((" redis client: " if scenario == "redis" else " reply ") in trace, scenario)
            self.assertEqual(re.findall(r"/boot\d+ +anomaly .*", trace), [], scenario)


class Stalled(Case):
    """Leaders hang on their disks until the run has used up its events."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        scenario = cls.lab / "stall.toml"
        scenario.write_text('title = "Stall"\n[cluster]\nstores = 1\nrandom_knobs = false\n[run]\nevents_max = 3000\n'
                            '[[workload]]\nname = "set"\nclients = 2\n'
                            '[[fault]]\nkind = "stuck_disk"\nevery_seconds = 0.1\nlasts_seconds = 50\n')
        cls.source = ("--scenario", scenario, "--seed", 1)

    def test_unfinished_operations_are_followed_to_their_calls(self):
        text = self.explain(*self.source)
        self.assertEqual(len(re.findall(r"^What set0/client\d waited for since it began ", text, re.M)), 2, text)
        self.assertRegex(text, r"\n  \d+x \w+ to store 1 -> ")
        self.assertNotIn(" at 0x", text)

    def test_following_the_fibers_changes_nothing(self):
        for source in (self.source, ("--scenario", "dense", "--seed", 1)):
            plain, traced = (json.loads(call("run", "--json", *source, *more).stdout)
                             for more in ([], ["--trace", self.lab / "trace.txt", "--debug", "--fibers"]))
            self.assertEqual(plain["fingerprint"], traced["fingerprint"])
        verbs = set(re.findall(r" runtime +work +(\w+)", (self.lab / "trace.txt").read_text()))
        self.assertEqual(verbs - {"reads"}, {"spawn", "run", "call", "serve", "answer", "error", "wait"})


if __name__ == "__main__":
    unittest.main()
