"""The pool measures the CPU time of tests, and no process of a test survives it."""
import os
import pathlib
import signal
import sys
import tempfile
import unittest

from common import ROOT, start, wait_for
from score import Score
from suite.catalog import Test
from suite.pool import run_pool, seconds_file

BURN = "import time\nwhile time.process_time() < {}: pass"
# Like a store: in a session of its own, and paused as tests do with SIGSTOP. The file `pid` appears when that is so.
STORE = """import os, signal, subprocess, time
store = subprocess.Popen(["sleep", "1000"], start_new_session=True)
store.send_signal(signal.SIGSTOP)
open("new", "w").write(str(store.pid))
os.rename("new", "pid")
"""
RUNNER = """import pathlib, sys
from common import run_main
from score import Score
from suite.catalog import Test
from suite.pool import run_pool
test = Test("waits", [sys.executable, "-c", sys.argv[2]], {"WORKING_DIRECTORY": sys.argv[1]})
run_main("runner", lambda: run_pool(Score(False), pathlib.Path(sys.argv[1]), [test]))
"""


def lives(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


class Pool(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_script(self, text, limit=0):
        test = Test("one", [sys.executable, "-c", text], {"WORKING_DIRECTORY": str(self.folder)})
        return run_pool(Score(may_skip=False), self.folder, [test], limit=lambda _: limit)

    def store(self):
        pid = int((self.folder / "pid").read_text())
        (self.folder / "pid").unlink()
        self.addCleanup(lambda: lives(pid) and os.kill(pid, signal.SIGKILL))
        return pid

    def test_the_time_of_a_test_includes_its_children(self):
        self.assertEqual(self.run_script(f"import subprocess, sys; subprocess.run([sys.executable, '-c', {BURN.format(0.5)!r}])"),
                         {"one"})
        self.assertGreaterEqual(float(seconds_file(self.folder, "one").read_text()), 0.5)

    def test_a_test_fails_at_its_limit(self):
        self.assertEqual(self.run_script(BURN.format(1000), limit=0.1), set())

    def test_a_test_that_a_signal_ends_fails(self):
        self.assertEqual(self.run_script("import os; os.kill(os.getpid(), 9)"), set())

    def test_what_a_test_leaves_running_is_ended(self):
        self.assertEqual(self.run_script(STORE), {"one"})
        self.assertFalse(lives(self.store()))

    def test_an_interrupted_run_leaves_no_process(self):
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP, signal.SIGKILL):
            runner = start([sys.executable, "-c", RUNNER, self.folder, STORE + "time.sleep(1000)"], cwd=ROOT / "ci" / "tools",
                           preexec_fn=lambda: [signal.signal(one, signal.SIG_DFL) for one in (signal.SIGINT, signal.SIGHUP)])
            wait_for("the store starts", 120, (self.folder / "pid").exists)
            store = self.store()
            runner.send_signal(number)
            self.assertNotEqual(runner.wait(120), 0)
            if number == signal.SIGKILL:  # The runner cannot wait for the others then.
                wait_for("the store ends", 120, lambda store=store: not lives(store))
            self.assertFalse(lives(store), number)


if __name__ == "__main__":
    unittest.main()
