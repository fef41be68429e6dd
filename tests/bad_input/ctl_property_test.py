"""Every `ctl` command, in both output formats, with boundary values, against real clusters.

Nothing crashes, failures say why, output is UTF-8 without control characters, JSON parses, and names come back exactly.
ORRERY_TEST_SEED and ORRERY_TEST_ROUNDS choose other and longer runs.
"""
import base64
import json
import os
import random
import subprocess

import harness
from harness import OK, REFUSED, STORAGE, Cluster
from patience_test import DIAGNOSES, leaves

SEED = int(os.environ.get("ORRERY_TEST_SEED", 1))
ROUNDS = int(os.environ.get("ORRERY_TEST_ROUNDS", 3))

NAMES = [b"\xff", b"caf\xc3\xa9", b"\xc3", b"\xed\xa0\x80", b"a\nb\t", b"\x1b[2J\xc2\x9b", b'"\\x41{}%s', b"[a,b]"]
TEXT = [*NAMES, b"", b"a", b"DEFAULT", b"\xfe" * 64, b"k" * 4096, b"k" * 8193, b"\xff" * 70_000]
NUMBER = [0, 1, 2, -1, 15, 2**24 - 1, 10**9, 2**32, 2**63 - 1, 2**64 - 1, 2**64, "nan", "now"]
ABSENT_ID = [0, 9, 10**18 - 1]
STORE = [1, 2, 3, *ABSENT_ID]
REGION = [1, 1, 2, 2, 3, 1000, *ABSENT_ID]
HEX = ["", "00", "ff", "72", "78", "f", "ff" * 9, "7200000000000000fb", "78ffffff61000000fc", b"\xff"]
SETTING = ["replicas=0", "replicas=9", "replicas=4294967298", "leader_moves=1", "=", "down_after_ms=1e9", b"location_labels=\xff",
           "silent_after_ms=4294967000", "balance_leaders=false"]
KIND = ["raw", "txn", "redis"]
LOOK_UP = [["--region", REGION], ["--key", TEXT], ["--hex", "--key", HEX]]


def forms(address):
    """The forms of each command's arguments; a list stands for one of its values."""
    addresses = [address, "127.0.0.1:0", "127.0.0.1:65536", ""]
    plain = ["members", "status", "checksum", "health", "tso", "config show", "upgrade status", "upgrade finalize",
             *(f"{noun} list" for noun in ("store", "region", "operator", "member", "gc", "keyspace", "hot", "user", "role")),
             "user sync"]
    by_store = ["transfer", "remove", "member add", "member remove", "store show", "store drain", "store keep", "store remove",
                "member transfer", "store can-stop"]
    return {
        **{name: [[]] for name in plain},
        **{name: [["--store", STORE]] for name in by_store},
        "init": [[], ["--if-new"], ["--no-wait"], ["--wait-for-all"], ["--no-finalize"]],
        "diagnostics": [[os.devnull]],
        "store maintenance": [["--store", STORE], ["--no-wait", "--store", STORE], ["--end", "--store", STORE]],
        "config set": [[TEXT], [SETTING], [SETTING, SETTING]],
        "add": [["--store", STORE, "--address", addresses]],
        "replace": [["--old", STORE, "--store", STORE, "--address", addresses]],
        "member replace": [["--old", STORE, "--store", STORE]],
        "region show": LOOK_UP,
        "region why": LOOK_UP,
        "region split": [["--key", TEXT, "--key", TEXT], ["--hex", "--key", HEX], ["--no-wait", "--region", REGION],
                         ["--no-wait", "--region", REGION, "--key", TEXT],
                         ["--no-wait", "--region", REGION, "--hex", "--key", HEX]],
        "region transfer": [["--no-wait", "--region", REGION, "--to", STORE]],
        "region move": [["--no-wait", "--region", REGION, "--from", STORE, "--to", STORE]],
        "region scatter": [["--no-wait", "--region", REGION]],
        "region merge": [["--region", REGION]],
        "compact": [[], ["--no-wait", "--store", STORE]],
        "log-level": [["info"], [TEXT], ["warn", "--store", STORE]],
        "operator cancel": [["--region", REGION]],
        "gc set": [["--service", TEXT], ["--service", TEXT, "--ttl", NUMBER], ["--service", TEXT, "--safe-point", NUMBER],
                   ["--safe-point", NUMBER + NAMES]],
        "gc remove": [["--service", TEXT]],
        "keyspace create": [[TEXT]],
        "keyspace delete": [[TEXT]],
        **{name: [[TEXT], ["a"]] for name in ("user create", "user delete", "role create", "role delete")},
        **{name: [[TEXT, "a"], ["a", TEXT]] for name in ("user grant", "user revoke")},
        **{name: [[TEXT, "read"], ["a", TEXT], ["a", "read", "--prefix", TEXT], ["a", "admin", "--keyspace", TEXT],
                  ["a", "write", "--mode", "redis", "--database", NUMBER]] for name in ("role grant", "role revoke")},
        "user password": [[TEXT, "--remove"]],
        "hot limit": [[TEXT, NUMBER], [TEXT, 1, "--kind", KIND], [TEXT, 1, "--kind", KIND, "--keyspace", NUMBER]],
        "hot free": [[TEXT, "--kind", KIND, "--database", NUMBER]],
    }


def bytes_of(row, name):
    return row[name].encode() if name in row else base64.b64decode(row[name + "_base64"])


class Properties(Cluster):
    def ctl(self, *words, output="json", timeout=harness.PATIENCE_SECONDS):
        """Checks what holds for every call. Returns the exit code and the lines."""
        words = [word if isinstance(word, bytes) else str(word) for word in [*words, "-o", output, "--timeout", timeout]]
        done = subprocess.run([harness.ORRERY, "ctl", *words, "-c", self.config], capture_output=True,
                              timeout=2 * harness.PATIENCE_SECONDS)
        call = f"seed {SEED}: {[word[:40] for word in words]}: {done.stderr[:300]}"
        self.assertIn(done.returncode, set(range(REFUSED + 1)) - {STORAGE} | ({7, 8} if words[0] == "health" else set()), call)
        is_diagnosis = any(name.split()[1:] == words[:name.count(" ")] for name in DIAGNOSES)
        self.assertTrue(done.returncode == OK or done.stderr or (is_diagnosis and done.stdout), call)
        text = (done.stdout + done.stderr).decode(errors="replace")
        # JSON is exact, so it may hold the controls beyond ASCII.
        self.assertNotRegex(text, "[\ufffd\0-\t\v-\x1f" + ("]" if output == "json" else "\x7f-\x9f]"), call)
        self.assert_alive()
        lines = done.stdout.splitlines()
        try:
            return done.returncode, list(map(json.loads, lines)) if output == "json" else lines
        except json.JSONDecodeError:
            self.fail(f"{call}: not JSON: {done.stdout[:300]}")

    def answer(self, *words, **options):
        code, lines = self.ctl(*words, **options)
        self.assertEqual(code, OK, words)
        return lines

    def drive(self, rounds):
        draw = random.Random(SEED)
        calls = [(name, form, output) for name, each in forms(f"127.0.0.1:{self.ports[3]}").items() for form in each
                 for output in ("table", "json")]
        for _ in range(rounds):
            for name, form, output in draw.sample(calls, len(calls)):
                words = [draw.choice(word) if isinstance(word, list) else word for word in form]
                self.ctl(*name.split(), *words, output=output, timeout=1)
        self.put("afterwards", "served")
        self.assertEqual(self.get("afterwards"), "served")
        for store in self.ports:
            self.assertNotRegex(self.log(store), "[\ufffd\0-\t\v-\x1f]")

    def boot_with_driver(self):
        self.placement = True
        self.boot("[placement]\nreplicas = 2\n")  # So that replicas can move and a store can drain.

    def test_every_command_is_covered(self):
        self.assertEqual(set(leaves("ctl")), {"ctl " + name for name in [*forms(""), "reconcile"]})

    def test_reconciling_names_what_is_wrong_with_its_arguments(self):
        """It takes neither a cluster file nor a form of output, so `drive` cannot run it."""
        right = {"--names": f"127.0.0.1{{}}:{self.ports[3]}", "--stores": "1", "--set": "name=a"}
        wrong = {"--names": ["", "127.0.0.1:1", "{}:65536", "a b{}"], "--stores": ["0", "-1", "1001", "x"],
                 "--set": ["=", "storage.nothing=1", "placement.replicas=0", b"\xff=1"]}
        for flag, values in wrong.items():
            for value in values:
                words = [word for pair in (right | {flag: value}).items() for word in pair]
                done = subprocess.run([harness.ORRERY, "ctl", "reconcile", "before", *words, "--timeout", "1"],
                                      capture_output=True, timeout=2 * harness.PATIENCE_SECONDS)
                self.assertEqual(done.returncode, harness.USAGE, (value, done.stderr))
                self.assertIn(flag, done.stderr.decode(), value)

    def test_with_a_placement_driver(self):
        self.boot_with_driver()
        self.drive(ROUNDS)

    def test_without_a_placement_driver(self):
        self.boot()
        self.drive(max(1, ROUNDS // 3))

    def test_names_come_back_exactly(self):
        self.boot_with_driver()
        for name in NAMES:
            self.answer("gc", "set", "--service", name)
            self.answer("hot", "limit", name, 5)
            self.answer("hot", "limit", name, 5, "--keyspace", 1)
        self.assertLessEqual(set(NAMES), {bytes_of(row, "service") for row in self.answer("gc", "list")[0]["services"]})
        self.assertCountEqual([(bytes_of(row, "key"), row.get("keyspace", 0)) for row in self.answer("hot", "list")[0]["limits"]],
                              [(name, keyspace) for name in NAMES for keyspace in (0, 1)])
        for noun in ("gc", "hot"):
            self.assertIn(rb"a\x0ab\x09", b"".join(self.answer(noun, "list", output="table")))
        splits = self.answer("region", "split", "--key", b"[a,b]", "--key", b"\xff", output="table")
        self.assertEqual([line.split()[-1] for line in splits], [b"[a,b]", rb"\xff"])


if __name__ == "__main__":
    harness.main(__name__, overlap=True)
