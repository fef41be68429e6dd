"""`orrery-sim serve` and the replay of its recordings, as a user runs them: serve_command_test.py ORRERY ORRERY-SIM"""

import itertools
import json
import os
import pathlib
import re
import signal
import socket
import struct
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "bad_input"))
import harness  # noqa: E402

EXAMPLE = ROOT / "examples" / "serve" / "counter.py"
PATIENCE = 300
LYING_DISKS = """title = "All machines lose power, and their disks have not synced what they confirmed"
[cluster]
placement = true
random_knobs = false
lying_fsync = true
[[fault]]
kind = "power_loss_all"
every_seconds = 1
lasts_seconds = [0.05, 0.1]
"""


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def with_frame_edited(content, index, edit):
    """The recording with `edit` applied to the payload of one frame, and valid checksums."""
    at = content.index(b"\n") + 1
    head, payloads = content[:at], []
    while at < len(content):
        end = at + 16 + struct.unpack_from("<Q", content, at)[0]
        payloads.append(content[at + 16:end])
        at = end
    payloads[index] = edit(payloads[index])
    for payload in payloads:
        length = struct.pack("<Q", len(payload))
        head += length + struct.pack("<II", crc32c(length), crc32c(payload)) + payload
    return head


class Serve(harness.Case):
    def setUp(self):
        super().setUp()
        self.recording = self.path("run.recording")

    def simulator(self, *words, **options):
        return harness.run(*words, program=harness.SIMULATOR, timeout=PATIENCE, **options)

    def serve(self, *words, **options):
        """The exit code, the command's output, and the report."""
        code, out, err = self.simulator("serve", "--json", "--record", self.recording, *words, **options)
        self.assertTrue(out.endswith("}\n"), out + err)
        output, report = out.rstrip().rsplit("\n", 1)
        return code, output.rstrip(), json.loads(report)

    def replay(self, served, *words):
        code, out, err = self.simulator("replay", self.recording, "--json", *words)
        self.assertEqual(code, served["exit_code"], out + err)
        replayed = json.loads(out)
        for field in ("fingerprint", "events", "signature", "command_exit_code"):
            self.assertEqual(replayed[field], served[field], field)

    def wrong(self, code, names, *words, **options):
        self.refused(code, names, *words, program=harness.SIMULATOR, timeout=PATIENCE, **options)

    def start(self, *words):
        process = self.enterContext(subprocess.Popen(
            [harness.SIMULATOR, "serve", "--json", "--record", self.recording, "--scenario", "serve/calm", *words],
            stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)
        return process

    def test_the_example_counts_twice_and_explain_and_view_show_why(self):
        # Real time decides which lost reply is the first whose INCR took effect. The example runs until then.
        code, out, report = self.serve("--seed", 7, "--", sys.executable, EXAMPLE, "--views", 10**9)
        self.assertEqual((code, report["outcome"]), (1, "ok"), out)
        counted, views = map(int, re.search(r"WRONG: counter is (\d+) after (\d+) views", out).groups())
        self.assertGreater(counted, views)
        self.replay(report)

        code, history, err = self.simulator("explain", self.recording, "--key", "counter")
        self.assertEqual(code, 0, err)
        replies = re.findall(r'program/conn\d+ +reply +INCR key "counter" -> (.*)', history)
        self.assertEqual(replies[-1], str(counted))
        lost = [reply for reply in replies if reply.startswith(("no reply", "error UNKNOWN"))]
        self.assertGreaterEqual(len(lost), counted - views)
        commits = set(re.findall(r" commit .*start_ts[ =](\d+)", history))
        self.assertGreaterEqual(len(commits), counted)

        self.assertIn(f'INCR key "counter" -> {lost[-1]}', self.simulator("explain", self.recording)[1])

        code, _, err = self.simulator("view", self.recording, "--out", self.path("page.html"))
        self.assertEqual(code, 0, err)
        self.assertTrue("program/conn1" in pathlib.Path(self.path("page.html")).read_text())

    def test_the_fixed_example_passes_although_it_repeats_what_took_effect(self):
        # Every run must pass. They go on until the script has met an id twice: it then replies with a string.
        trace = pathlib.Path(self.path("trace"))
        fixed = [sys.executable, EXAMPLE, "--fixed", "--views", 400]
        for seed in itertools.count(7):
            code, out, report = self.serve("--seed", seed, "--trace", trace, "--", *fixed)
            self.assertEqual((code, out.splitlines()[-1]), (0, "ok: counter is 400 after 400 views"), out)
            if re.search(rb'reply +EVAL key "counter" key "seen:(\d+)" -> "\1"', trace.read_bytes()):
                break
        self.replay(report)

    def test_the_words_of_the_command_arrive_unchanged(self):
        words = ["[1,2]", "[]", "", "--", "--seed", "run", "{}", "a b"]
        code, out, _ = self.serve("--", "printf", "<%s>", *words)
        self.assertEqual((code, out), (0, "".join(f"<{word}>" for word in words)))

    def test_the_command_gets_the_addresses_and_its_exit_code_is_returned(self):
        port = harness.free_ports(15)[0]
        code, out, report = self.serve("--port", port, "--", "sh", "-c", "echo $REDIS_URL $ORRERY_PD; exit 42",
                                       variables={"REDIS_URL": "inherited"})
        drivers = ",".join(f"127.0.0.1:{port + i}" for i in (3, 4, 5))
        self.assertEqual((code, out), (42, f"redis://127.0.0.1:{port} {drivers}"))
        self.assertEqual(os.stat(self.recording).st_mode & 0o777, 0o600)
        self.replay(report)

    def test_a_recording_holds_the_shared_blocks_that_its_scenario_uses(self):
        scenario = self.write("shared.toml", 'title = "t"\n[cluster]\nplacement = true\n[[fault]]\nuse = "clocks"\n')
        _, _, report = self.serve("--scenario", scenario, "--", "true")
        with open(self.recording, "rb") as recording:
            self.assertIn(b"clock_drift", recording.read())
        self.replay(report)

    def test_a_failure_of_the_cluster_outranks_exit_code_0(self):
        program = "import signal, sys; signal.signal(signal.SIGTERM, lambda *_: sys.exit(0)); signal.pause()"
        code, _, report = self.serve("--scenario", self.write("lying.toml", LYING_DISKS), "--", sys.executable, "-c", program)
        self.assertIn(code, (10, 12))
        self.assertEqual(code, report["exit_code"])
        self.assertIsNotNone(report["command_exit_code"])
        self.replay(report)

    def test_without_a_command_it_serves_until_interrupted(self):
        process = self.start()
        first = re.fullmatch(r"export ORRERY_REDIS=([\d.]+):(\d+),.*\n", process.stdout.readline())
        self.wrong(1, [self.recording, "another process"], "serve", "--record", self.recording)
        value, copies = bytes(range(256)) * 2048, 20  # More than all windows and socket buffers hold.
        with socket.create_connection((first[1], int(first[2])), PATIENCE) as client, client.makefile("rb") as replies:
            client.sendall(b"TIME\r\n")
            cluster_time = int([replies.readline() for _ in range(5)][2])
            client.sendall(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s\r\n" % (len(value), value) + b"GET k\r\n" * copies)
            client.shutdown(socket.SHUT_WR)
            self.assertTrue(replies.read() == b"+OK\r\n" + b"$%d\r\n%s\r\n" % (len(value), value) * copies)
        self.assertAlmostEqual(cluster_time, os.stat(self.recording).st_mtime, delta=PATIENCE)
        process.send_signal(signal.SIGINT)
        report = json.loads(process.stdout.read().splitlines()[-1])
        self.assertEqual((process.wait(PATIENCE), report["command_exit_code"]), (0, None))
        self.replay(report)

    def test_a_signal_ends_the_command(self):
        process = self.start("--", "sh", "-c", "echo started; exec sleep 1000")
        self.assertEqual(process.stdout.readline(), "started\n")
        process.terminate()
        self.assertEqual(process.wait(PATIENCE), 128 + signal.SIGTERM)

    def test_a_signal_ends_what_the_command_started_except_daemons(self):
        process = self.start("--", "sh", "-c", """setsid sh -c 'echo daemon $$; exec sleep 1000' &
                                                  sh -c 'trap "" TERM; sleep 1000 & echo worker $!; wait' & wait""")
        pids = {name: int(pid) for name, pid in (process.stdout.readline().split() for _ in range(2))}
        self.addCleanup(os.kill, pids["daemon"], signal.SIGKILL)
        process.terminate()
        self.assertEqual(process.wait(PATIENCE), 128 + signal.SIGTERM)
        self.assertRaises(ProcessLookupError, os.kill, pids["worker"], signal.SIGKILL)
        self.assertEqual(os.getsid(pids["daemon"]), pids["daemon"])

    def test_without_a_recording_no_replay_is_offered(self):
        code, _, err = self.simulator("serve", "--record", "/dev/null", "--", "true")
        self.assertEqual((code, err.splitlines()[-1]), (0, "no recording was kept"))

    def test_a_calm_run_has_no_faults_and_its_long_keys_can_be_explained(self):
        key = "k" * 150
        program = ("import os, socket; host, port = os.environ['ORRERY_REDIS'].split(',')[0].rsplit(':', 1); "
                   f"store = socket.create_connection((host, port)); store.sendall(b'SET {key} 1\\r\\n'); store.recv(99)")
        _, _, report = self.serve("--scenario", "serve/calm", "--", sys.executable, "-c", program)
        self.assertEqual(report["faults"], {})
        history = self.simulator("explain", self.recording, "--key", key)[1]
        self.assertRegex(history, r"program/conn1 +request +SET key")

    def test_no_output_replaces_the_input(self):
        self.serve("--", "true")
        scenario = self.write("short.toml", 'title = "t"\n[cluster]\nplacement = true\n[run]\nsafety_seconds = 1\n')
        capsule = self.path("short.capsule")
        self.assertEqual(self.simulator("run", "--scenario", scenario, "--capsule", capsule)[0], 0)
        for command, file, own in [(["replay"], self.recording, "--capsule"), (["replay"], capsule, "--capsule"),
                                   (["run", "--scenario"], scenario, "--capsule"),
                                   (["serve", "--scenario"], scenario, "--record")]:
            link = pathlib.Path(self.path(command[0] + os.path.basename(file)))
            link.symlink_to(file)
            content = link.read_bytes()
            for option in ("--trace", "--events", own):
                self.wrong(1, ["would replace its input"], *command, file, option, link)
                self.assertEqual(link.read_bytes(), content)

    def test_what_cannot_be_served_is_named(self):
        record = ("serve", "--record", self.recording)
        port = harness.free_ports(15)[0]
        with socket.create_server(("127.0.0.1", port + 2)):
            self.wrong(1, [f"port {port + 2} is in use"], *record, "--port", port, "--", "true")
        self.wrong(1, ["--port 65530 is too high"], *record, "--port", 65530)
        self.wrong(1, ["static.toml", "cluster.placement"], *record, "--scenario", "static")
        self.wrong(1, ["cannot record", self.path("none/r")], "serve", "--record", self.path("none/r"))
        self.wrong(14, ["cannot record", "No space"], "serve", "--record", "/dev/full")
        self.wrong(127, ["cannot start no-such-program: No such file"], *record, "--", "no-such-program",
                   variables={"PATH": self.dir})

    def test_what_cannot_be_replayed_is_named(self):
        _, _, report = self.serve("--", "true")
        self.wrong(1, ["only to capsules"], "replay", self.recording, "--salt", 1)
        self.wrong(1, ["a recording of serve, not a capsule"], "shrink", self.recording)
        file = pathlib.Path(self.recording)
        whole = file.read_bytes()
        fingerprint = report["fingerprint"].encode()
        for content, code, words in [
                (whole[:5], 1, "cut off after 5 bytes"),
                (whole[:-1], 1, "cut off"),
                (whole.replace(b"title", b"Title"), 1, "damaged at byte"),
                (with_frame_edited(whole, 0, lambda setup: setup[:2] + b"~" + setup[3:]), 1, "by another build (commit ~"),
                (with_frame_edited(whole, -1, lambda end: end.replace(fingerprint, fingerprint[::-1])), 13, "not reproduced")]:
            file.write_bytes(content)
            got, out, err = self.simulator("replay", file)
            self.assertEqual(got, code, words)
            self.assertIn(words, out + err)
            if code == 1:
                self.wrong(1, [words], "explain", file)


if __name__ == "__main__":
    harness.main(__name__)
