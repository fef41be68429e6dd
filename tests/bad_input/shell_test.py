"""The shell with input from a pipe: what a script learns, and what becomes of transactions that cannot go on."""
import json
import re
import signal
import subprocess

import harness
from harness import PATIENCE_SECONDS, timed


class Shell(harness.Cluster):
    def setUp(self):
        super().setUp()
        for i, port in zip(self.ports, harness.free_ports(self.STORES)):
            self.cluster.tables[i]["status_address"] = f"127.0.0.1:{port}"
        self.cluster.write_config()
        self.config = self.cluster.found().config

    def shell(self, text, timeout=PATIENCE_SECONDS):
        """Exit code, output without the names of transactions, errors."""
        code, out, err = harness.run("kv", "shell", "-c", self.config, "--timeout", timeout, given=text)
        lines = [line for line in out.splitlines() if not line.startswith(("transaction ", "committed at "))]
        return code, lines, err

    def holder(self, *lines):
        """A shell that has done these lines and waits for the next."""
        shell = self.spawn(*harness.patient(["kv", "shell", "-c", self.config]), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                           text=True)
        for line in ["begin pessimistic", *lines]:
            shell.stdin.write(line + "\n")
            shell.stdin.flush()
            shell.stdout.readline()
        return shell

    def status_checks(self):
        """How often clients have met a lock and asked what has become of its transaction."""
        return self.requests(b"KvCheckTxnStatus")

    def requests(self, method):
        pages = b"".join(self.cluster.page(i, "/metrics") for i in self.ports)
        return sum(map(int, re.findall(rb'orrery_request_seconds_count{method="%s"} (\d+)' % method, pages)))

    def move(self, *stores):
        for store, port in zip(stores, harness.free_ports(len(stores)), strict=True):
            self.kill(store)
            self.cluster.tables[store]["address"] = f"127.0.0.1:{port}"
        self.cluster.write_config()
        for store in stores:
            self.start(store)
        wanted = [table["address"] for table in self.cluster.tables.values()]
        self.await_true(lambda: [row["address"] for row in self.cluster.ctl("store", "list")] == wanted, "an old address is listed")

    def test_an_idle_shell_follows_the_stores_to_new_addresses(self):
        shell = self.holder("rollback")
        self.move(3)
        lookups = self.requests(b"Regions")
        self.await_true(lambda: self.requests(b"Regions") >= lookups + 3, "the shell does not ask for addresses")
        self.move(1, 2)
        shell.communicate("put raw 1\nbegin\nput key 1\ncommit\n", timeout=2 * PATIENCE_SECONDS)
        self.assertEqual(shell.returncode, harness.OK)

    def test_it_tells_what_was_done(self):
        self.assertEqual(self.shell("put k v\nget k\ndel k\nbegin\ninsert t 1\nlock u\nrollback\n"),
                         (harness.OK, ["ok", "v", "ok", "ok", "ok", "ok"], ""))
        code, out, err = self.shell("nonsense\nput k v\nput k\n")
        self.assertEqual((code, out), (harness.USAGE, ["ok"]))
        self.assertIn('2 commands failed, the first: no command "nonsense"', err)

    def test_it_answers_in_json(self):
        script = 'put k "\\xff"\nget k\nttl k\ncas k a b\nscan\nchecksum\nbegin\nget t\nput t 1\nscan\ncommit\n'
        lines = [json.loads(line) for line in self.ok("kv", "shell", "-c", self.config, "-o", "json", given=script).splitlines()]
        self.assertEqual(lines[:5], [{"ok": True}, {"found": True, "key": "k", "value_base64": "/w=="},
                                     {"found": True, "key": "k", "ttl": None}, {"swapped": False, "current_base64": "/w=="},
                                     {"key": "k", "value_base64": "/w=="}])
        self.assertEqual(lines[5]["pairs"], 1)
        self.assertEqual(lines[7:10], [{"found": False, "key": "t", "value": None}, {"ok": True}, {"key": "t", "value": "1"}])
        self.assertLess(lines[6]["start_ts"], lines[10]["commit_ts"])

    def test_input_that_ends_inside_a_transaction_fails(self):
        for end in ("", "quit\n"):
            code, out, err = self.shell("begin\nput cut 1\n" + end)
            self.assertEqual((code, out), (harness.USAGE, ["ok"]))
            self.assertIn("the input ended inside a transaction", err)
        self.assertEqual(self.shell("begin\nget cut\nrollback\n"), (harness.OK, ["(absent)", "ok"], ""))

    def test_status_shows_the_address_to_which_a_store_has_moved(self):
        outdated = self.config.with_name("outdated.toml")
        outdated.write_text(self.config.read_text())
        self.move(3)
        rows = [line.split() for line in self.ok("ctl", "status", "-c", outdated).splitlines()]
        self.assertIn(self.cluster.tables[3]["address"], next(row for row in rows if row[0] == "3"))

    def test_all_of_a_transaction_or_nothing(self):
        holder = self.holder("lock busy")

        def blocked(timeout):
            code, out, err = self.shell("begin pessimistic\nput first 1\nput busy 2\nput last 3\ncommit\nput raw 1\n", timeout)
            self.assertEqual((code, out), (harness.UNAVAILABLE, ["ok", "ok"]))
            self.assertIn("key busy stayed locked by transaction", err)
            return err
        err = harness.with_growing_timeout(blocked, 3)
        self.assertIn("commit: the transaction is rolled back", err)
        self.assertEqual(self.shell("begin\nget first\nget last\nrollback\nget raw\n")[1],
                         ["(absent)", "(absent)", "ok", "1"])
        # Its locks are gone, though nobody waited for their end.
        checks = self.status_checks()
        self.assertGreater(checks, 0)
        self.assertEqual(self.shell("begin pessimistic\nlock first\ncommit\n")[0], harness.OK)
        self.assertEqual(self.status_checks(), checks)
        holder.communicate("commit\n", timeout=PATIENCE_SECONDS)

    def test_locks_of_a_dead_client(self):
        keys = [f"k{i}" for i in range(60)]
        self.holder("lock " + " ".join(keys)).send_signal(signal.SIGKILL)
        with timed("taking over 60 locks of a dead client", 15):  # They live for 3 s: not one after the other.
            self.assertEqual(self.shell("begin pessimistic\nlock " + " ".join(keys) + "\ncommit\n")[0], harness.OK)
        self.holder(*(f"lock {key}" for key in keys[:20])).send_signal(signal.SIGKILL)
        script = "".join(f"put {key} x\n" for key in keys[:20])
        with timed("taking over 20 separate locks of a dead client", 15):
            self.assertEqual(self.shell(f"begin pessimistic\n{script}commit\n")[0], harness.OK)


if __name__ == "__main__":
    harness.main(__name__, overlap=True)
