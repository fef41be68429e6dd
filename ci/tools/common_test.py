"""What the scripts of ci/ share: errors as sentences, ports, the number of CPUs, the Redis client, the test runner."""
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import common
import resp
from cpu_limit import usable_cpus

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
        names = [name for path in TOOLS.parent.iterdir() if path.is_file() and not path.suffix
                 for name in re.findall(r'tools/run\.py"? ([\w.]+)', path.read_text())]
        self.assertIn("demo.demo", names)
        for name in names:
            folder = TOOLS if "." in name else common.ROOT / "bench" / "scripts"
            self.assertIn("run_main(", (folder / f"{name.replace('.', '/')}.py").read_text(), name)


class Progress(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_a_silent_step_is_named_without_a_terminal_and_its_own_log_is_quoted(self):
        (self.folder / "earlier.log").write_text("of another step\n")
        os.utime(self.folder / "earlier.log", (1, 1))
        script = ("import common, pathlib, sys\ncommon.heading('compiling')\n"
                  "common.progress.start(lambda: pathlib.Path(sys.argv[1]).glob('*.log'), period=0.01)\n"
                  "common.must(['cat'], 'a silent child', timeout=120)")
        with subprocess.Popen([sys.executable, "-c", script, self.folder], cwd=TOOLS, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, text=True) as process:
            self.assertIn("== compiling", process.stdout.readline())
            self.assertRegex(process.stdout.readline(), r"^still at work: compiling  \[\d+ s\]$")
            (self.folder / "build.log").write_text("[1/9] one\n[2/9] two\n\n")
            self.assertTrue(any(line.endswith(" s]  build.log: [2/9] two\n") for line in process.stdout))
            process.communicate()

    def test_only_a_period_without_output_gets_a_line(self):
        progress = common.Progress()
        with (mock.patch.object(progress, "_stopped", mock.Mock(wait=mock.Mock(side_effect=[False, False, False, True]))),
              mock.patch.object(progress, "_output", side_effect=[0, 1, 1, 1, 2, 3, 3]), mock.patch("os.write") as write):
            progress._watch(tuple, 20)
        write.assert_called_once()

    def test_an_optimized_build_is_announced_when_it_begins(self):
        with mock.patch.multiple(common, must=mock.DEFAULT, say=mock.DEFAULT) as mocks:
            common.configure("quick", self.folder)
            mocks["say"].assert_not_called()
            common.configure("release", self.folder)
        self.assertIn("optimized build", mocks["say"].call_args.args[0])


class Warnings(unittest.TestCase):
    def test_a_warning_fails_until_it_is_fixed_and_compiles_nothing_again(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "build.ninja").write_text(
            f"rule cc\n  command = sh '{common.ROOT}/cmake/compile.sh' cc -Wall -o $out -c $in && echo $in >> compiled\n"
            "rule link\n  command = touch $out\nbuild bad.o: cc bad.c\nbuild good.o: cc good.c\n"
            "build both: link bad.o good.o\nbuild one: link good.o\n")
        (folder / "good.c").write_text("int g;\n")
        (folder / "bad.c").write_text("void f(void) { int unused; }\n")
        self.assertIn("unused variable", common.must(["ninja", "-C", folder], "ninja"))
        common.must(["ninja", "-C", folder], "ninja")
        self.assertEqual(sorted((folder / "compiled").read_text().split()), ["bad.c", "good.c"])
        with self.assertRaisesRegex(common.Failure, "bad.c.*unused variable"):
            common.refuse_warnings(folder, ["both"])
        common.refuse_warnings(folder, ["one"])
        (folder / "bad.c").write_text("void f(void) {}\n")
        (folder / "bad.o").unlink()
        common.must(["ninja", "-C", folder], "ninja")
        common.refuse_warnings(folder, ["both"])


class FreePorts(unittest.TestCase):
    def test_processes_never_share_a_port_that_is_not_bound_yet(self):
        script = "import common\nprint(*(common.free_ports(40) for _ in range(10)), flush=True)\ninput()"
        takers = [subprocess.Popen([sys.executable, "-c", script], cwd=TOOLS, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                   text=True) for _ in range(3)]
        ports = {int(first) + offset for taker in takers for first in taker.stdout.readline().split() for offset in range(40)}
        for taker in takers:
            taker.communicate("\n")
        self.assertEqual(len(ports), 3 * 10 * 40)


class UsableCpus(unittest.TestCase):
    def cpus(self, groups, files):
        with tempfile.TemporaryDirectory() as name, mock.patch("os.sched_getaffinity", lambda _: set(range(8))):
            for path, text in {"cgroup": groups, **files}.items():
                pathlib.Path(name, path).parent.mkdir(parents=True, exist_ok=True)
                pathlib.Path(name, path).write_text(text + "\n")
            return usable_cpus(pathlib.Path(name, "cgroup"), pathlib.Path(name))

    def test_the_affinity_counts_unless_a_quota_is_lower(self):
        for files in ({}, {"cpu.max": "max 100000"}, {"cpu.max": "1600000 100000"}):
            self.assertEqual(self.cpus("0::/", files), 8, files)

    def test_the_least_quota_up_to_the_root_is_rounded_up(self):
        self.assertEqual(self.cpus("0::/a/b", {"a/b/cpu.max": "400000 100000", "a/cpu.max": "150000 100000"}), 2)
        self.assertEqual(self.cpus("0::/not/mounted", {"cpu.max": "1000 100000"}), 1)

    def test_cgroup_v1(self):
        for quota, cpus in (("300000", 3), ("-1", 8)):
            files = {"cpu,cpuacct/cpu.cfs_quota_us": quota, "cpu,cpuacct/cpu.cfs_period_us": "100000"}
            self.assertEqual(self.cpus("4:cpuset:/\n3:cpu,cpuacct:/docker/1", files), cpus)


class RedisClient(unittest.TestCase):
    def connect(self, replies):
        """A client, and the other end, which has sent `replies` and nothing more."""
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        client = self.enterContext(resp.Redis(listener.getsockname()[1]))
        server = self.enterContext(listener.accept()[0])
        server.sendall(replies)
        server.shutdown(socket.SHUT_WR)
        return client, server

    def test_commands_and_replies(self):
        client, server = self.connect(b"*5\r\n+OK\r\n:-1\r\n$3\r\n\xff\r\n\r\n$-1\r\n%1\r\n_\r\n,1.5\r\n-ERR no\r\n")
        self.assertEqual(client("SET", b"\xff", 12), ["OK", -1, "\udcff\r\n", None, [None, 1.5]])
        self.assertEqual(server.recv(100), b"*3\r\n$3\r\nSET\r\n$1\r\n\xff\r\n$2\r\n12\r\n")
        error = client.read()
        self.assertEqual((type(error), error), (resp.Error, "-ERR no"))

    def test_a_broken_reply_is_an_error(self):
        for replies in (b"", b"+OK", b"$5\r\nab", b"$1\r\nabc", b"*2\r\n:1\r\n", b"HTTP/1.1 400\r\n"):
            with self.subTest(replies), self.assertRaises(ConnectionError):
                self.connect(replies)[0].read()


class Overlap(unittest.TestCase):
    SCRIPT = """
import multiprocessing, os, unittest, overlap
both = multiprocessing.get_context("fork").Barrier(2, timeout=120)
class Tests(unittest.TestCase):
    def test_a(self): both.wait()
    def test_b(self): both.wait()
    def test_error(self): 1 / 0
    def test_skip(self): self.skipTest("why")
    def test_subtest(self):
        with self.subTest("part"): self.fail("wrong")
    def test_worker_dies(self): os._exit(0)
unittest.main(testRunner=overlap.OverlappingRunner)"""

    def run_tests(self, *names):
        return subprocess.run([sys.executable, "-c", self.SCRIPT, *(f"Tests.test_{name}" for name in names)], cwd=TOOLS,
                              env={}, capture_output=True, text=True)

    def test_tests_run_at_once_and_every_outcome_is_counted(self):
        done = self.run_tests("a", "b", "error", "skip", "subtest")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"(?s)ZeroDivisionError.*part.*wrong.*Ran 5 tests.*FAILED \(failures=2, skipped=1\)")

    def test_a_test_that_ends_its_process_fails(self):
        self.assertIn("BrokenProcessPool", self.run_tests("skip", "worker_dies").stderr)


if __name__ == "__main__":
    unittest.main()
