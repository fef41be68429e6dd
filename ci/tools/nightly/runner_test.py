"""How ci/nightly stops a stage, with real processes. The clock jumps to the deadline once the stage has started them."""
import contextlib
import io
import os
import pathlib
import signal
import sys
import tempfile
import unittest
from unittest import mock

from common import Failure, must
from nightly import logs, nightly, runner
from nightly.night import Stage
from nightly.runner import End, Ending, Runner
from process_tree import descendants

# Starts a process in a session of its own, prints its argument, and writes both process ids to the file `ready`.
FAMILY = """
import os, pathlib, subprocess, sys, time
grandchild = subprocess.Popen(["sleep", "600"], start_new_session=True)
print(sys.argv[2], flush=True)
fresh = pathlib.Path(sys.argv[1] + ".new")
fresh.write_text(f"{os.getpid()} {grandchild.pid}")
fresh.rename(sys.argv[1])
time.sleep(600)
"""


class Stopping(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.ready = self.root / "ready"
        self.enterContext(mock.patch.multiple(logs, ROOT=self.root, FOLDER=self.root / "nightly"))
        self.enterContext(mock.patch.object(runner, "BUILD", self.root))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        logs.FOLDER.mkdir()

    def family(self, line="working"):
        return logs.run_logged([sys.executable, "-c", FAMILY, self.ready, line], "family.log")

    def call(self, work):
        with mock.patch.object(Runner, "now", lambda _: int(self.ready.exists())):
            return Runner().call(work, until=1)

    def assert_nothing_survives(self):
        self.assertEqual([pathlib.Path("/proc", pid).exists() for pid in self.ready.read_text().split()], [False, False])
        self.assertEqual(descendants(os.getpid()), [])

    def test_nothing_survives_the_deadline(self):
        (logs.FOLDER / "other.log").write_text("FAILED in another stage\n")
        self.assertEqual(self.call(self.family), Ending(End.STOPPED))
        self.assert_nothing_survives()

    def test_a_failure_that_was_printed_before_the_deadline_counts(self):
        self.assertEqual(self.call(lambda: self.family("FAILED disks seed 7")),
                         Ending(End.FAILED, "it was cut short after it had printed: FAILED disks seed 7 (in family.log)"))

    def test_the_result_comes_back_from_the_child(self):
        self.assertEqual(self.call(lambda: "fine"), Ending(End.DONE, "fine"))
        self.assertEqual(self.call(mock.Mock(side_effect=Failure("x" * 200_000))), Ending(End.FAILED, "x" * 200_000))
        self.assertEqual(self.call(lambda: os.kill(os.getpid(), signal.SIGKILL)),
                         Ending(End.FAILED, "its process ended without a result (exit -9)"))

    def test_a_worktree_is_usable_after_its_git_was_killed(self):
        def git(*words):
            return must(["git", "-c", "user.name=t", "-c", "user.email=t@example.invalid", "-c", "commit.gpgsign=false", *words],
                        "git", cwd=self.root)

        git("init", "-q")
        git("commit", "-q", "--allow-empty", "-m", "start")
        git("worktree", "add", "-q", "--detach", "mutants/tree")
        (self.root / ".git" / "worktrees" / "tree" / "index.lock").touch()
        self.assertRaises(Failure, git, "-C", "mutants/tree", "read-tree", "HEAD")
        self.call(self.family)
        self.assertEqual(git("-C", "mutants/tree", "read-tree", "HEAD"), "")

    def test_sigterm_stops_the_stage_and_the_summary_is_written(self):
        def now(_):
            if self.ready.exists():
                signal.raise_signal(signal.SIGTERM)
            return 0

        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            self.addCleanup(signal.signal, number, signal.getsignal(number))
        chosen = [Stage("first", 1, 1, lambda _: "fine"), Stage("second", 1, 1, lambda _: self.family()),
                  Stage("third", 1, 1, lambda _: "fine")]
        with (mock.patch("sys.argv", ["ci/nightly", "10"]), mock.patch.object(Runner, "now", now),
              mock.patch.multiple(nightly, stages=lambda *_: chosen, build_programs=mock.DEFAULT, LEDGER=self.root / "ledger")):
            self.assertEqual(nightly.main(), 143)
        self.assertIn("# Nightly run: 1 passed, 0 failed, 1 cut short, 1 left out\n", logs.read("summary.md"))
        self.assert_nothing_survives()


if __name__ == "__main__":
    unittest.main()
