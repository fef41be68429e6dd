#!/usr/bin/env python3
"""What ci/nightly makes of its steps, without running one."""
import contextlib
import dataclasses
import errno
import io
import json
import pathlib
import re
import tempfile
import unittest
from unittest import mock

from nightly import night
from nightly import nightly
from common import Failure, choose


def quietly():
    return contextlib.redirect_stdout(io.StringIO())


class Stages(unittest.TestCase):
    def night(self, function, **more):
        """One night with a stage of that kind and one behind it."""
        made = night.Night(minutes=60)
        with quietly():
            made.run([night.Stage("first", 1, 1, function, **more), night.Stage("second", 1, 1, lambda seconds: "fine")])
        self.assertEqual((made.outcomes[1].status, made.outcomes[1].detail), (night.PASSED, "fine"))
        return made

    def test_a_failure_is_told_and_the_next_go_on(self):
        made = self.night(mock.Mock(side_effect=Failure("3 seeds failed (exit 10)\nthe log")))
        self.assertEqual((made.outcomes[0].status, made.outcomes[0].detail), (night.FAILED, "3 seeds failed (exit 10)"))
        self.assertFalse(made.is_green())
        self.assertIn("the log", made.notes[0])

    def test_so_is_what_nobody_thought_of(self):
        def full(_):
            raise OSError(errno.ENOSPC, "No space left on device", "campaign.log")

        made = self.night(full)
        self.assertEqual(made.outcomes[0].detail, "OSError: [Errno 28] No space left on device: 'campaign.log'")
        self.assertFalse(made.is_green())
        self.assertIn("in full\n", made.notes[0])  # The traceback.

    def test_so_is_a_failed_build(self):
        self.assertEqual(self.night(lambda _: "ran", build=mock.Mock(side_effect=Failure("no"))).last_line(), "1 passed, 1 failed")

    def test_who_stops_the_night_stops_it(self):
        for stop in (KeyboardInterrupt, SystemExit):
            with self.assertRaises(stop):
                self.night(mock.Mock(side_effect=stop))

    def test_a_good_night_is_green(self):
        self.assertTrue(self.night(lambda seconds: "fine").is_green())


class Budget(unittest.TestCase):
    """The project's stages on a clock of the test: each takes the time it is given, and its build an hour."""

    def night(self, minutes, overrun=0, only=""):
        clock, self.given = [0], {}

        def take(name, seconds):
            self.given[name] = seconds
            clock[0] += seconds + (overrun if name == "tests" else 0)
            return "done"

        def build(_):
            clock[0] += 3600

        made = night.Night(minutes)
        self.stages = choose(nightly.stages(made, 0, 0, 0), lambda stage: stage.name, only, "stage")
        with quietly(), mock.patch.object(night.time, "monotonic", lambda: clock[0]):
            made.run([dataclasses.replace(stage, run=lambda seconds, name=stage.name: take(name, seconds), build=build)
                      for stage in self.stages])
        return made

    def test_45_minutes_run_every_stage_however_long_the_builds_take(self):
        for overrun in (0, 500):
            made = self.night(45, overrun)
            self.assertEqual(made.last_line(), f"{len(self.stages)} passed, 0 failed")
            self.assertAlmostEqual(made.spent(), 45 * 60)

    def test_an_overrun_crowds_no_stage_out_and_is_told(self):
        made = self.night(45, overrun=3000)
        self.assertEqual(self.given, {stage.name: stage.least for stage in self.stages})
        self.assertIn("OVER the budget", made.time_line())

    def test_a_stage_that_is_left_out_is_not_passed(self):
        made = self.night(8)
        self.assertEqual(list(self.given), ["mutation", "explorer", "campaign"])
        self.assertEqual(made.last_line(), f"3 passed, 0 failed, {len(self.stages) - 3} left out")
        self.assertFalse(self.night(0.1).is_green())

    def test_the_workflow_s_jobs_run_every_stage_once_and_in_its_full_form(self):
        workflow = (nightly.ROOT / ".github" / "workflows" / "nightly.yml").read_text()
        jobs = re.findall(r'\{debian: 12, name: \w+, stages: "?([\w,]+)"?, minutes: (\d+)\}', workflow)
        given = []
        for only, minutes in jobs:
            self.night(int(minutes), only=only)
            given += self.given.items()
        self.assertCountEqual([name for name, _ in given], [stage.name for stage in nightly.stages(night.Night(1), 0, 0, 0)])
        self.given = dict(given)
        self.assertGreaterEqual(self.given["sanitizers"], nightly.FULL_SANITIZERS)
        self.assertGreaterEqual(self.given["benchmarks"], nightly.FULL_BENCHMARKS)
        self.assertGreaterEqual(self.given["checkers"], nightly.FULL_CHECKERS)
        self.assertGreaterEqual(self.given["mutation"], nightly.FULL_MUTATION)

    def test_every_target_that_a_stage_names_exists(self):
        listing = "".join(path.read_text() for folder in ("bench", "storage", "runtime", "embedded")
                          for path in (nightly.ROOT / folder).rglob("CMakeLists.txt"))
        for target in (*nightly.BENCH_TARGETS, *nightly.THREAD_TESTS):
            self.assertRegex(listing, rf"(orrery_program|orrery_test)\({target}\s")


class Seeds(unittest.TestCase):
    def test_every_start_has_new_seeds_and_can_be_repeated(self):
        self.assertGreater(len({nightly.day_and_seed(None, None)[1] for _ in range(3)}), 1)
        self.assertEqual(nightly.day_and_seed(5, 9), (5, 9))
        self.assertEqual(nightly.day_and_seed(5, None), (5, 5))

    def test_the_stages_that_draw_inputs_are_given_the_seed(self):
        stages = {stage.name: stage for stage in nightly.stages(night.Night(1), 3, 777, 0)}
        for name in ("clients", "soak", "checkers", "mutation", "coverage"):
            with mock.patch.object(nightly, "run_logged") as run_logged, mock.patch.object(nightly, "program"):
                stages[name].run(60)
            self.assertTrue({777, 77700001} & set(run_logged.call_args.args[0]), name)


class Only(unittest.TestCase):
    def test_a_step_that_is_not_there_is_named(self):
        for only in ("typo", "campaign,typo"):
            with mock.patch("sys.argv", ["ci/nightly", "1", "--only", only]), mock.patch.object(nightly, "build") as build:
                with self.assertRaisesRegex(Failure, "no stage is called typo; there are: tests, clients"):
                    nightly.main()
            build.assert_not_called()


class Folder(unittest.TestCase):
    """With a report folder that is not the project's."""

    def setUp(self):
        self.temporary = tempfile.TemporaryDirectory()
        self.root = pathlib.Path(self.temporary.name)
        self.folder = self.root / "build" / "nightly"
        for name, value in (("ROOT", self.root), ("FOLDER", self.folder)):
            patch = mock.patch.object(nightly, name, value)
            patch.start()
            self.addCleanup(patch.stop)
        self.addCleanup(self.temporary.cleanup)


class Logs(Folder):
    def setUp(self):
        super().setUp()
        self.folder.mkdir(parents=True)

    def run_logged(self, script, timeout=30):
        return nightly.run_logged(["sh", "-c", script], "x.log", timeout)

    def test_the_last_line_is_the_verdict(self):
        self.assertEqual(self.run_logged("echo one; echo 5 of 5 caught; echo"), "5 of 5 caught")

    def test_a_failure_quotes_the_end(self):
        for count in (3, 20, 30):
            with self.assertRaises(Failure) as failed:
                self.run_logged(f"seq {count}; exit 3")
            first, *quoted = str(failed.exception).splitlines()
            self.assertEqual(first, f"{count} (exit 3)")
            self.assertEqual(quoted, [str(i) for i in range(max(1, count - 24), count + 1)])

    def test_what_does_not_end_is_stopped(self):
        with self.assertRaisesRegex(Failure, "sh did not end within 0 s; see build/nightly/x.log"):
            self.run_logged("sleep 60", timeout=0.2)


class Parts(Folder):
    def test_a_benchmark_that_did_not_run_is_named(self):
        def run_logged(command, *_):
            return "ycsb is left out: there is no Go here" if command[1] == "ycsb" else "written"

        with mock.patch.object(nightly, "run_logged", run_logged):
            self.assertRegex(nightly.benchmarks(600, 0), r"^short form, \d+ of \d+ benchmarks; not run today: ycsb$")

    def test_the_sanitizers_run_what_they_built_and_only_a_long_night_builds_asan(self):
        for seconds, preset in ((nightly.FULL_SANITIZERS - 1, "fuzz"), (nightly.FULL_SANITIZERS, "asan")):
            with mock.patch.multiple(nightly, build=mock.DEFAULT, program=mock.DEFAULT, compare_builds=mock.DEFAULT,
                                     sanitized_tests=lambda *_: "passed") as mocks:
                nightly.build_sanitizers(seconds)
                nightly.sanitizers(seconds, 0, 1)
            self.assertEqual([call.args[0] for call in mocks["build"].call_args_list], [preset, "tsan"])
            mocks["program"].assert_called_once_with("orrery-sim", preset)

    def test_builds_must_agree_on_a_fingerprint(self):
        def compare(*reports):
            with mock.patch.object(nightly, "program"), mock.patch.object(nightly, "simulate", side_effect=[(0, r) for r in reports]):
                return nightly.compare_builds(pathlib.Path("asan/orrery-sim"), [("disks", 1)])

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
        self.night = nightly.Night(minutes=60)

    def campaign(self, script, results=()):
        program = self.root / "orrery-sim"
        program.write_text("#!/bin/sh\n" + script)
        program.chmod(0o755)
        (self.folder / "campaign").mkdir(exist_ok=True)
        (self.folder / "campaign" / "results.jsonl").write_text("".join(json.dumps(one) + "\n" for one in results))
        with mock.patch.object(nightly, "program", lambda name: program):
            return nightly.campaign(self.night, 60, seed=3)

    def why(self, script):
        with self.assertRaises(Failure) as failed:
            self.campaign(script)
        return str(failed.exception)

    def test_seeds_are_counted_by_what_became_of_them(self):
        green = {"outcome": "ok", "exit_code": 0, "double_run": "equal"}
        known = {"outcome": "no-progress", "exit_code": 11, "double_run": "equal"}
        killed = {"outcome": "killed", "exit_code": 15, "double_run": "none"}
        self.assertRegex(self.campaign("", [green, green]), r"^2 seeds green, each run twice, from seed \d+$")
        self.assertRegex(self.campaign("", [green, known, killed, known, {**green, "double_run": "none"}]),
                         r"^1 seeds green, each run twice, from seed \d+, 2 excused as known failures, 1 without a result, 1 run once$")

    def test_a_red_one_ends_with_its_verdict(self):
        self.assertEqual(self.why("echo 'words of a seed' >&2; echo 'verdict: safety (10)'; exit 10"),
                         "verdict: safety (10) (exit 10)")

    def test_an_error_is_told_wherever_it_stands(self):
        error = "orrery-sim: IO_ERROR: build/ledger/ledger.json: Not a directory"
        table = f"printf '{TABLE}'; "
        for script in (f"echo '{error}' >&2; {table} exit 14", f"{table} echo '{error}' >&2; exit 14",
                       f"{table} echo '{error}'; exit 14", f"echo '{error}'; echo '3 seeds are finished and kept'; exit 14"):
            self.assertEqual(self.why(script), f"{error} (exit 14)")
            self.assertIn(error, self.night.notes[-1])
            if table in script:
                self.assertIn("scenario  seeds", self.night.notes[-1])
                self.assertIn("verdict: ok (0)", self.night.notes[-1])

    def test_so_are_last_words_of_another_kind(self):
        self.assertEqual(self.why("echo 'what(): bad_alloc' >&2; echo '30 s: 2 seeds'; exit 134"), "what(): bad_alloc (exit 134)")
        self.assertEqual(self.why("echo '30 s: 2 seeds'; exit 9"), "30 s: 2 seeds (exit 9)")
        self.assertEqual(self.why("exit 9"), "no output (exit 9)")

    def test_one_that_never_began_has_its_note(self):
        with mock.patch.object(nightly, "start", side_effect=Failure("cannot start")):
            self.assertEqual(self.why(""), "cannot start")
        self.assertIn("## Campaign", self.night.notes[0])


class LastNight(Folder):
    def start(self, content):
        with contextlib.redirect_stdout(io.StringIO()) as said:
            nightly.keep_last_night()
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
