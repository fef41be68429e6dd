"""The scripts of ci/ fail with a sentence."""
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import store_processes

TOOLS = pathlib.Path(__file__).resolve().parent


class RunMain(unittest.TestCase):
    def test_any_error_is_one_line(self):
        for body, words in (("max([])", "unexpected ValueError"), ("open('missing')", "cannot use missing"),
                            ("common.must(['sleep', 60], 'sleeping', 0.01)", "sleeping did not end"),
                            ("t = threading.Thread(target=lambda: 1 / 0); t.start(); t.join()", "unexpected ZeroDivision")):
            script = f"import common, threading\ndef main(): {body}\ncommon.run_main('ci/x', main)"
            done = subprocess.run([sys.executable, "-c", script], cwd=TOOLS, capture_output=True, text=True)
            self.assertEqual((done.returncode, done.stderr), (1, ""), body)
            self.assertRegex(done.stdout, rf"\Aci/x: {words}.*\n\Z")

    def test_every_script_uses_it(self):
        names = [name for path in TOOLS.parent.iterdir() if path.is_file()
                 for name in re.findall(r"exec python3 \S*tools/(\w+\.py)", path.read_text())]
        self.assertIn("demo.py", names)
        for name in names:
            self.assertIn("run_main(", (TOOLS / name).read_text(), name)


class FreePorts(unittest.TestCase):
    def test_processes_never_share_a_port_that_is_not_bound_yet(self):
        script = "import common\nprint(*(common.free_ports(40) for _ in range(10)), flush=True)\ninput()"
        takers = [subprocess.Popen([sys.executable, "-c", script], cwd=TOOLS, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   text=True) for _ in range(3)]
        ports = {int(first) + offset for taker in takers for first in taker.stdout.readline().split() for offset in range(40)}
        for taker in takers:
            taker.communicate("\n")
        self.assertEqual(len(ports), 3 * 10 * 40)


class RedisCommands(unittest.TestCase):
    def test_overlapping_calls_keep_their_own_commands(self):
        def echo(command, _what, _timeout, stdin):
            if command[2] == cluster.redis_port(1):
                self.assertEqual(cluster.redis(2, ["EXISTS n"]), ["EXISTS n"])
            return stdin.read()

        with tempfile.TemporaryDirectory() as folder, mock.patch.object(store_processes, "must", echo):
            cluster = store_processes.StoreProcesses(pathlib.Path(folder), 2, "")
            self.assertEqual(cluster.redis(1, ["SET n 6"]), ["SET n 6"])


if __name__ == "__main__":
    unittest.main()
