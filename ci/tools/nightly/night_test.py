"""Which stages ci/nightly runs and what it reports, with fake stages on a fake clock."""
import contextlib
import dataclasses
import errno
import io
import pathlib
import signal
import tempfile
import unittest
from unittest import mock

from campaigns.budget import JOBS
from common import Failure, choose
from nightly import logs, stages
from nightly.history import History
from nightly.night import CUT_SHORT, FAILED, LEFT_OUT, PASSED, SKIPPED, Night, Stage
from nightly.runner import End, Ending, NotReady, Runner, attempt
from nightly.summary import write_summary


class Stopped(BaseException):
    pass


class FakeRunner(Runner):
    """Time passes only in `take`, which stops the work at its limit."""

    def __init__(self):
        super().__init__()
        self.clock = 1e9
        self.until = 0

    def now(self):
        return self.clock

    date = now

    def take(self, seconds):
        stopped = self.signal or self.clock + seconds > self.until
        self.clock = min(self.clock + seconds, self.until)
        if stopped:
            raise Stopped

    def call(self, work, until):
        self.until = until
        try:
            return attempt(work)
        except Stopped:
            return Ending(End.STOPPED)


class Nights(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.multiple(logs, ROOT=self.root, FOLDER=self.root))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.path = self.root / "ledger" / "stages.json"
        self.runner = FakeRunner()
        self.given = {}
        self.to_build = {}

    def stage(self, name, least=200, weight=1, takes=None, builds=None, **more):
        """Its run takes the time it is given, or `takes`. Its build takes `builds` seconds in all, and resumes."""
        def run(turn):
            self.given[name] = turn.seconds
            self.runner.take(turn.seconds if takes is None else takes)
            return "done"

        def build(_):
            began = self.runner.clock
            try:
                self.runner.take(self.to_build[name])
            finally:
                self.to_build[name] -= self.runner.clock - began

        self.to_build[name] = builds
        return Stage(name, least, weight, run, None if builds is None else build, **more)

    def failing(self, name, error=None):
        return Stage(name, 200, 1, mock.Mock(side_effect=error or Failure("3 seeds failed\nthe log")))

    def night(self, minutes, chosen, commit="abc", prepare=lambda: None, spent=0):
        self.given.clear()
        self.runner.clock += 60
        night = Night(minutes, History(self.path), self.runner, commit, "--day 1 --seed 2", spent)
        night.run(chosen, prepare)
        self.assertLessEqual(night.spent(), minutes * 60 + 1e-3)
        return night

    def statuses(self, *arguments, **more):
        return {name: outcome.status for name, outcome in self.night(*arguments, **more).outcomes.items()}

    def summary(self, night):
        write_summary(night)
        return (self.root / "summary.md").read_text()


class Queue(Nights):
    def test_short_runs_take_the_stages_in_turn(self):
        chosen = [self.stage(name) for name in "abcde"]
        for expected in ("ab", "cd", "ea", "bc"):
            night = self.night(10, chosen)
            self.assertEqual("".join(self.given), expected)
            self.assertEqual(night.last_line(), "2 passed, 0 failed, 3 left out")
            self.assertTrue(night.is_green())

    def test_a_stage_that_never_ends_in_time_takes_only_one_run(self):
        chosen = [self.stage("slow", takes=2000), self.stage("a"), self.stage("b")]
        night = self.night(10, chosen)
        self.assertEqual(night.last_line(), "0 passed, 0 failed, 1 cut short, 2 left out")
        self.assertFalse(night.is_green())
        for _ in range(3):
            self.assertEqual(self.statuses(10, chosen), {"slow": LEFT_OUT, "a": PASSED, "b": PASSED})
        self.assertEqual(self.night(60, chosen).count(PASSED), 3)
        self.runner.clock += 8 * 86400
        self.assertEqual(self.statuses(10, chosen)["slow"], CUT_SHORT)

    def test_fixed_work_is_admitted_by_the_time_it_took(self):
        chosen = [self.stage("fixed", least=2000, weight=0, takes=100), self.stage("a")]
        self.assertEqual([self.statuses(minutes, chosen)["fixed"] for minutes in (10, 60, 10)], [LEFT_OUT, PASSED, PASSED])

    def test_long_builds_progress_while_other_stages_pass(self):
        chosen = [self.stage("huge", least=5000, builds=1000), self.stage("big", builds=1000), self.stage("a")]
        seen = [self.statuses(10, chosen) for _ in range(10)]
        self.assertEqual(seen[0], {"huge": CUT_SHORT, "big": LEFT_OUT, "a": PASSED})
        self.assertTrue(all(PASSED in one.values() for one in seen))
        self.assertEqual((self.to_build["huge"], self.to_build["big"]), (0, 0))
        self.assertEqual(seen[-1], {"huge": LEFT_OUT, "big": PASSED, "a": PASSED})

    def test_a_stage_that_is_chosen_alone_builds_all_the_time_and_runs_however_short_it_is(self):
        chosen = [self.stage("a", least=5000, builds=1300)]
        self.assertEqual([self.statuses(10, chosen)["a"] for _ in range(3)], [CUT_SHORT, CUT_SHORT, PASSED])

    def test_a_stage_that_is_chosen_alone_runs_although_its_build_took_most_of_the_time(self):
        self.assertEqual(self.statuses(25, [self.stage("a", least=600, builds=900)]), {"a": PASSED})
        self.assertLess(self.given["a"], 600)

    def test_installing_and_the_release_build_are_charged(self):
        chosen = [self.stage("a"), self.stage("b")]
        self.assertEqual(self.night(10, chosen, spent=100, prepare=lambda: self.runner.take(100)).count(PASSED), 1)
        night = self.night(10, chosen, prepare=lambda: self.runner.take(700))
        self.assertEqual(night.last_line(), "0 passed, 0 failed, 2 left out")
        self.assertIn("the release build was cut short", self.summary(night))

    def test_time_that_is_left_over_goes_to_the_endless_stage(self):
        self.night(60, [self.stage("endless", endless=True), self.stage("a", weight=9, takes=10)])
        self.assertEqual(list(self.given), ["a", "endless"])
        self.assertGreater(self.given["endless"], 0.9 * 3600)

    def test_a_stage_waits_for_the_one_that_it_depends_on(self):
        def shrink(_):
            if "hunt" not in self.given:
                raise NotReady("nothing was caught")
            return "done"

        dependent = Stage("shrink", 60, 1, shrink, after="hunt")
        self.assertEqual(self.statuses(10, [dependent, self.stage("hunt", least=900)]), {"shrink": LEFT_OUT, "hunt": LEFT_OUT})
        self.assertEqual(self.statuses(10, [dependent]), {"shrink": LEFT_OUT})
        self.assertEqual(self.statuses(10, [dependent, self.stage("hunt")]), {"shrink": PASSED, "hunt": PASSED})

    def test_a_signal_cuts_the_stage_short_and_is_not_held_against_it(self):
        def interrupted(_):
            self.runner.signal = signal.SIGTERM
            self.runner.take(500)

        self.assertEqual(self.statuses(20, [Stage("a", 9, 0, interrupted), self.stage("b")]), {"a": CUT_SHORT, "b": LEFT_OUT})
        self.assertEqual((History(self.path)["a"].overrun, History(self.path)["a"].waits_since), (0, 0))


class Failures(Nights):
    def test_a_failure_is_told_and_the_next_stages_run(self):
        broken = dataclasses.replace(self.stage("c"), build=mock.Mock(side_effect=Failure("it does not compile")))
        night = self.night(60, [self.failing("a"), self.failing("b", OSError(errno.ENOSPC, "No space")), broken, self.stage("d")])
        self.assertEqual([one.detail for one in night.outcomes.values()],
                         ["3 seeds failed", "OSError: [Errno 28] No space", "it does not compile", "done"])
        self.assertEqual((night.last_line(), night.is_green()), ("1 passed, 3 failed", False))
        self.assertRegex(self.summary(night), "the log(?s:.*)Traceback")

    def test_a_failed_release_build_is_a_failure(self):
        night = self.night(10, [self.stage("a")], prepare=mock.Mock(side_effect=Failure("no compiler")))
        self.assertIn("0 passed, 1 failed, 1 left out", self.summary(night))

    def test_a_stage_that_hangs_fails_and_the_next_runs(self):
        self.assertEqual(self.statuses(360, [self.stage("a", weight=0, takes=1e6), self.stage("b")]), {"a": FAILED, "b": PASSED})

    def test_a_failure_is_remembered_until_the_stage_passes(self):
        self.night(10, [self.failing("a")])
        for stage in (self.stage("a", least=900), self.stage("a", takes=900)):
            night = self.night(10, [self.stage("b"), stage])
            self.assertFalse(night.is_green())
            self.assertTrue(night.last_line().endswith("; failed earlier and not passed since: a"))
        night = self.night(10, [self.stage("b")])
        self.assertTrue(night.is_green())
        self.assertRegex(self.summary(night), "a has not passed since .* abc, with `--day 1 --seed 2`: 3 seeds failed")
        self.assertTrue(self.night(10, [self.stage("a")]).is_green())
        self.assertEqual(History(self.path).failures(), {})

    def test_work_done_elsewhere_is_skipped_unless_it_failed_here_on_that_commit(self):
        chosen = [dataclasses.replace(self.failing("a"), done_elsewhere=lambda: "elsewhere")]
        night = self.night(10, chosen)
        self.assertEqual((night.last_line(), night.is_green()), ("0 passed, 0 failed, 1 skipped", False))
        self.night(10, [self.failing("a")])
        self.assertEqual(self.statuses(10, chosen), {"a": FAILED})
        self.assertEqual(self.statuses(10, chosen, commit="fixed"), {"a": SKIPPED})
        self.assertEqual(History(self.path).failures(), {})


class Records(Nights):
    def test_a_record_has_the_result_and_both_durations(self):
        self.assertIn("There is no stages.json", self.summary(self.night(10, [self.stage("a", takes=70, builds=30)])))
        record = History(self.path)["a"]
        self.assertEqual((record.ran_at, record.result, record.build_seconds, record.run_seconds),
                         (self.runner.clock, PASSED, 30, 70))

    def test_a_damaged_file_is_reported_and_replaced(self):
        self.path.parent.mkdir()
        for content in (b"", b'{"a": {', b"[]", b'{"a": 1}', b'{"a": {"overrun": "x"}}', b'{"a": {"overrun": NaN}}', b"\xff"):
            self.path.write_bytes(content)
            night = self.night(10, [self.stage("a")])
            self.assertTrue(night.is_green())
            self.assertIn("stages.json is damaged", self.summary(night))
            self.assertEqual(History(self.path).complaints, [])

    def test_a_file_that_cannot_be_written_is_reported(self):
        self.path.parent.touch()
        self.assertRegex(self.summary(self.night(10, [self.stage("a")])), "1 passed(?s:.*)The next run will not know")


class ProjectStages(Nights):
    """The least times, weights and order of the real stages, with fake work."""

    def project(self, builds, only=""):
        return [self.stage(one.name, one.least, one.weight, builds=builds if one.build else None, endless=one.endless)
                for one in choose(stages.stages("abc", 0, 0, 0), lambda stage: stage.name, only, "stage")]

    def test_runs_of_ten_minutes_add_up_to_every_stage_that_fits(self):
        chosen = self.project(builds=900)
        self.night(10, chosen)
        self.assertEqual(list(self.given)[:4], ["explorer", "checkers", "soak", "models"])
        passed = set()
        for _ in range(60):
            passed |= {name for name, status in self.statuses(10, chosen).items() if status == PASSED}
        self.assertEqual({stage.name for stage in chosen} - passed, {"tests", "clients", "kubernetes", "size"})
        self.assertFalse(any(self.to_build.values()))

    def test_the_default_night_runs_every_stage_and_uses_its_time(self):
        night = self.night(360, self.project(builds=900))
        self.assertEqual(night.last_line(), "21 passed, 0 failed")
        self.assertGreater(night.spent(), 0.95 * night.budget)

    def test_the_workflow_s_jobs_run_every_stage_once_and_in_its_full_form(self):
        given = []
        for only, minutes in ((job.stages, job.minutes) for job in JOBS if job.debian == 12):
            night = self.night(minutes, self.project(1200, only), prepare=lambda: self.runner.take(1800))
            self.assertEqual(night.count(PASSED), len(night.outcomes), only)
            given += self.given.items()
        self.assertCountEqual(["campaign", *(name for name, _ in given)], [stage.name for stage in self.project(0)])
        for name in ("sanitizers", "benchmarks", "checkers", "mutation"):
            self.assertGreaterEqual(dict(given)[name], getattr(stages, f"FULL_{name.upper()}"), name)


if __name__ == "__main__":
    unittest.main()
