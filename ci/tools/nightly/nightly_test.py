#!/usr/bin/env python3
"""What ci/nightly makes of its steps, without running one."""
import contextlib
import io
import json
import pathlib
import re
import tempfile
import unittest
from unittest import mock

from nightly import campaign, logs, nightly, stages
from nightly.night import Turn
from nightly.runner import NotReady
from common import Failure


class Targets(unittest.TestCase):
    def test_every_target_that_a_stage_names_exists(self):
        listing = "".join(path.read_text() for folder in ("bench", "storage", "runtime", "embedded")
                          for path in (stages.ROOT / folder).rglob("CMakeLists.txt"))
        for target in (*stages.BENCH_TARGETS, *stages.THREAD_TESTS):
            self.assertRegex(listing, rf"(orrery_program|orrery_test)\({target}\s")


class Seeds(unittest.TestCase):
    def test_every_start_has_new_seeds_and_can_be_repeated(self):
        self.assertGreater(len({nightly.day_and_seed(None, None)[1] for _ in range(3)}), 1)
        self.assertEqual(nightly.day_and_seed(5, 9), (5, 9))
        self.assertEqual(nightly.day_and_seed(5, None), (5, 5))

    def test_the_stages_that_draw_inputs_are_given_the_seed(self):
        by_name = {stage.name: stage for stage in stages.stages("abc", 3, 777, 0)}
        for name in ("clients", "soak", "checkers", "mutation", "coverage"):
            with (mock.patch.object(stages, "run_logged") as run_logged,
                  mock.patch.multiple(stages, program=mock.DEFAULT, verdict=mock.DEFAULT,
                                      begin=lambda *_: mock.Mock(poll=lambda: None))):
                by_name[name].run(Turn(60, 60))
            self.assertTrue({777, 77700001} & set(run_logged.call_args.args[0]), name)


class Only(unittest.TestCase):
    def test_a_step_that_is_not_there_is_named(self):
        for only in ("typo", "campaign,typo"):
            with (mock.patch("sys.argv", ["ci/nightly", "1", "--only", only]),
                  mock.patch.object(nightly, "build_programs") as build):
                with self.assertRaisesRegex(Failure, "no stage is called typo; there are: explorer, checkers"):
                    nightly.main()
            build.assert_not_called()


class Folder(unittest.TestCase):
    """With a report folder that is not the project's."""

    def setUp(self):
        self.temporary = tempfile.TemporaryDirectory()
        self.root = pathlib.Path(self.temporary.name)
        self.folder = self.root / "build" / "nightly"
        for name, value in (("ROOT", self.root), ("FOLDER", self.folder)):
            patch = mock.patch.object(logs, name, value)
            patch.start()
            self.addCleanup(patch.stop)
        self.addCleanup(self.temporary.cleanup)


class Logs(Folder):
    def setUp(self):
        super().setUp()
        self.folder.mkdir(parents=True)

    def run_logged(self, script):
        return logs.run_logged(["sh", "-c", script], "x.log")

    def test_counts_of_checks_come_after_the_first_that_failed(self):
        with self.assertRaisesRegex(Failure, r"\Atidy: a.cc; 5 passed, 2 failed \(exit 1\)\n"):
            self.run_logged("echo one; echo FAILED tidy: a.cc; echo FAILED ruff; echo 5 passed, 2 failed; exit 1")

    def test_the_last_line_is_the_verdict(self):
        self.assertEqual(self.run_logged("echo one; echo 5 of 5 caught; echo"), "5 of 5 caught")

    def test_a_failure_quotes_the_end(self):
        for count in (3, 20, 30):
            with self.assertRaises(Failure) as failed:
                self.run_logged(f"seq {count}; exit 3")
            first, *quoted = str(failed.exception).splitlines()
            self.assertEqual(first, f"{count} (exit 3)")
            self.assertEqual(quoted, [str(i) for i in range(max(1, count - 24), count + 1)])

    def test_a_failure_is_recognized_in_the_log_of_a_program_that_has_not_ended(self):
        failures = ("FAILED disks seed 7: exit 10 safety/lost", " 3/9 Test #3: demo ....***Failed  1.0 sec",
                    "12-lost: NEW SURVIVOR after 9 runs", "==7==ERROR: AddressSanitizer: heap-use-after-free",
                    "40 seeds of 3 scenarios, 2 failed", "clang-tidy: 3 findings, 9 s")
        harmless = ("(known) FAILED disks seed 7: exit 11", "12-lost: caught after 9 runs", "40 seeds of 3 scenarios, 0 failed",
                    "30 s: 9 seeds, 0 failures, 0.30 seeds/s, 2 running", "clang-tidy: 0 findings, 9 s")
        for line in failures + harmless:
            (self.folder / "x.log").write_text(f"before\n{line}\nafter\n")
            self.assertEqual(logs.first_failure(["x.log"]), f"{line.strip()} (in x.log)" if line in failures else None)


class Parts(Folder):
    def test_only_a_pass_of_this_very_commit_stands_for_the_tests(self):
        results = self.root / "results" / "tests"
        results.mkdir(parents=True)
        for name, text in (("good", '{"passed": true}'), ("good+changes", '{"passed": true}'), ("red", '{"passed": false}'),
                           ("torn", '{"pass'), ("list", "[]")):
            (results / f"{name}.json").write_text(text)
        with mock.patch.object(stages, "BUILD", self.root):
            self.assertEqual([name for name in ("good", "good+changes", "red", "torn", "list", "other")
                              if stages.tests_passed_on(name)], ["good"])

    def test_the_idle_client_waits_beside_the_others_and_its_failure_counts(self):
        for code, others in ((None, 8), (1, 0)):
            steps = mock.Mock()
            steps.begin.return_value.poll.return_value = code
            steps.verdict.side_effect = Failure("idle")
            with mock.patch.multiple(stages, program=mock.DEFAULT, begin=steps.begin, run_logged=steps.run, verdict=steps.verdict):
                self.assertRaisesRegex(Failure, "idle", stages.clients, 600, 1)
            self.assertEqual([call[0] for call in steps.method_calls], ["begin", *["run"] * others, "verdict"])
            self.assertEqual(steps.begin.call_args.args[0][-1], "go-idle")

    def test_shrinking_needs_a_caught_mutant_and_its_build(self):
        results = {"kept": {"found": []}, "gone": {"found": [1]}}
        (self.root / "kept").touch()
        with (mock.patch.multiple(stages.mutants, prepare_tree=lambda: "tree", load_results=lambda *_: results,
                                  simulator_of=lambda _, name: self.root / name),
              mock.patch.object(stages, "run_logged", return_value="shrunk")):
            self.assertRaises(NotReady, stages.shrinking, 60)
            results["kept"]["found"].append(1)
            self.assertEqual(stages.shrinking(60), "shrunk")

    def test_mutation_runs_the_sample_that_it_built_in_the_time_that_is_left(self):
        with mock.patch.object(stages, "run_logged") as run_logged:
            stages.build_mutation(600, 1)
            stages.mutation(Turn(600, 180), 1)
        built, run = (dict(zip(call.args[0][1::2], call.args[0][2::2], strict=False)) for call in run_logged.call_args_list)
        self.assertEqual((run["--sample"], run["--minutes"]), (built["--sample"], "3.00"))

    def test_a_benchmark_that_did_not_run_is_named(self):
        def run_logged(command, *_):
            return "ycsb is left out: there is no Go here" if command[1] == "ycsb" else "written"

        with mock.patch.object(stages, "run_logged", run_logged):
            self.assertRegex(stages.benchmarks(600, 0), r"^short form, \d+ of \d+ benchmarks; not run today: ycsb$")

    def test_the_sanitizers_run_what_they_built_and_only_a_long_night_builds_asan(self):
        for seconds, preset in ((stages.FULL_SANITIZERS - 1, "fuzz"), (stages.FULL_SANITIZERS, "asan")):
            with mock.patch.multiple(stages, build=mock.DEFAULT, program=mock.DEFAULT, compare_builds=mock.DEFAULT,
                                     sanitized_tests=lambda *_: "passed") as mocks:
                stages.build_sanitizers(seconds)
                stages.sanitizers(Turn(seconds, 100), 0, 1)
            self.assertEqual([call.args[0] for call in mocks["build"].call_args_list], [preset, "tsan"])
            mocks["program"].assert_called_once_with("orrery-sim", preset)

    def test_builds_must_agree_on_a_fingerprint(self):
        def compare(*reports):
            with mock.patch.object(stages, "program"), mock.patch.object(stages, "simulate", side_effect=[(0, r) for r in reports]):
                return stages.compare_builds(pathlib.Path("asan/orrery-sim"), [("disks", 1)])

        self.assertEqual(compare({"fingerprint": "a"}, {"fingerprint": "a"}), 1)
        for reports in (({"fingerprint": "a"}, {"fingerprint": "b"}), ({}, {})):
            with self.assertRaises(Failure):
                compare(*reports)


TABLE = "scenario  seeds\ndisks  1\n1 seeds in 3.0 s with 1 jobs: 0.33 seeds/s\ncanaries: 3 of 3 caught\nverdict: ok (0)\n"


class Campaign(Folder):
    """The step with a program that is none of ours."""

    def setUp(self):
        super().setUp()
        self.folder.mkdir(parents=True)

    def campaign(self, script, results=()):
        program = self.root / "orrery-sim"
        program.write_text("#!/bin/sh\n" + script)
        program.chmod(0o755)
        (self.folder / "campaign").mkdir(exist_ok=True)
        (self.folder / "campaign" / "results.jsonl").write_text("".join(json.dumps(one) + "\n" for one in results))
        with mock.patch.object(campaign, "program", lambda name: program):
            return campaign.campaign(60, seed=3)

    def why(self, script):
        with self.assertRaises(Failure) as failed:
            self.campaign(script)
        return str(failed.exception)

    def test_seeds_and_shrinking_together_end_before_the_stage_does(self):
        self.campaign('echo "$@"')
        minutes = [float(amount) for amount in re.findall(r"minutes (\S+)", logs.read(campaign.LOG))]
        self.assertEqual(len(minutes), 2)
        self.assertLess(sum(minutes), 1)

    def test_seeds_are_counted_by_what_became_of_them(self):
        green = {"outcome": "ok", "exit_code": 0, "double_run": "equal"}
        known = {"outcome": "no-progress", "exit_code": 11, "double_run": "equal"}
        killed = {"outcome": "killed", "exit_code": 15, "double_run": "none"}
        self.assertRegex(self.campaign("", [green, green]), r"^2 seeds green, 2 of them run twice, from seed \d+$")
        self.assertRegex(self.campaign("", [green, known, killed, known, {**green, "double_run": "none"}]),
                         r"^2 seeds green, 1 of them run twice, from seed \d+, 2 excused as known failures, 1 without a result$")

    def test_a_red_one_ends_with_its_verdict(self):
        self.assertEqual(self.why("echo 'words of a seed' >&2; echo 'verdict: safety (10)'; exit 10"),
                         "verdict: safety (10) (exit 10)")

    def test_an_error_is_told_wherever_it_stands(self):
        error = "orrery-sim: IO_ERROR: build/ledger/ledger.json: Not a directory"
        table = f"printf '{TABLE}'; "
        for script in (f"echo '{error}' >&2; {table} exit 14", f"{table} echo '{error}' >&2; exit 14",
                       f"{table} echo '{error}'; exit 14", f"echo '{error}'; echo '3 seeds are finished and kept'; exit 14"):
            self.assertEqual(self.why(script), f"{error} (exit 14)")
            self.assertIn(error, campaign.note())
            if table in script:
                self.assertIn("scenario  seeds", campaign.note())
                self.assertIn("verdict: ok (0)", campaign.note())

    def test_so_are_last_words_of_another_kind(self):
        self.assertEqual(self.why("echo 'what(): bad_alloc' >&2; echo '30 s: 2 seeds'; exit 134"), "what(): bad_alloc (exit 134)")
        self.assertEqual(self.why("echo '30 s: 2 seeds'; exit 9"), "30 s: 2 seeds (exit 9)")
        self.assertEqual(self.why("exit 9"), "no output (exit 9)")

    def test_one_that_never_began_has_its_note(self):
        with mock.patch.object(logs, "start", side_effect=Failure("cannot start")):
            self.assertEqual(self.why(""), "cannot start")
        self.assertIn("## Campaign", campaign.note())


class LastNight(Folder):
    def start(self, content):
        with contextlib.redirect_stdout(io.StringIO()) as said:
            logs.keep_last_night()
        self.assertEqual(list(self.folder.iterdir()), [])
        (self.folder / "summary.md").write_text(content)
        return said.getvalue()

    def test_one_report_before_this_one_is_kept(self):
        previous = self.root / "build" / "nightly.previous" / "summary.md"
        self.assertEqual(self.start("one"), "")
        self.assertEqual(self.start("two"), "the last report is kept: build/nightly.previous\n")
        self.assertEqual(previous.read_text(), "one")
        self.start("three")
        self.assertEqual(previous.read_text(), "two")


if __name__ == "__main__":
    unittest.main()
