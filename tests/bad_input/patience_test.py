"""Clients whose cluster does not answer: every command ends in time and says why, and one hanging store delays nobody."""
import concurrent.futures
import re
import signal
import socket
import subprocess
import threading
import time

import harness
from harness import ABSENT, Cluster, OK, UNAVAILABLE, UNKNOWN, free_ports, run

TIMEOUT = 1
# Starting the process.
SLACK = 4
NO_CLIENTS = {"store", "pd", "host", "dev", "redis", "migrate", "workload list", "cert", "inspect", "backup list",
              "backup verify", "backup remove", "recover"}

# For a cluster that has a placement driver.
PLACEMENT = {
    "ctl store list": [],
    "ctl store show": ["--store", "3"],
    "ctl store drain": ["--store", "3"],
    "ctl store keep": ["--store", "3"],
    "ctl store remove": ["--store", "3"],
    "ctl region list": [],
    "ctl region show": ["--region", "2"],
    "ctl region why": ["--region", "2"],
    "ctl region split": ["--key", "m"],
    "ctl region transfer": ["--region", "2", "--to", "3"],
    "ctl region move": ["--region", "2", "--from", "1", "--to", "3"],
    "ctl region scatter": ["--region", "2"],
    "ctl region merge": ["--region", "2"],
    "ctl operator list": [],
    "ctl operator cancel": ["--region", "2"],
    "ctl member list": [],
    "ctl member add": ["--store", "3"],
    "ctl member remove": ["--store", "3"],
    "ctl member replace": ["--old", "3", "--store", "2"],
    "ctl gc list": [],
    "ctl gc set": ["--service", "a"],
    "ctl gc remove": ["--service", "a"],
    "ctl keyspace list": [],
    "ctl keyspace create": ["a"],
    "ctl hot list": [],
    "ctl hot limit": ["k", "5"],
    "ctl hot free": ["k"],
    "ctl tso": [],
    "ctl user list": [],
    "ctl user create": ["u"],
    "ctl user delete": ["u"],
    "ctl user password": ["u", "--remove"],
    "ctl user grant": ["u", "r"],
    "ctl user revoke": ["u", "r"],
    "ctl user sync": [],
    "ctl role list": [],
    "ctl role create": ["r"],
    "ctl role delete": ["r"],
    "ctl role grant": ["r", "read"],
    "ctl role revoke": ["r", "read"],
    "ctl config show": [],
    "ctl config set": ["leader_moves=8"],
}
# What a leader that is cut off believes may still be read, and made the ground of a refusal.
FROM_MEMORY = {"ctl store list", "ctl store show", "ctl region list", "ctl region show", "ctl region why", "ctl region move",
               "ctl region transfer", "ctl region scatter", "ctl operator list", "ctl operator cancel", "ctl gc list",
               "ctl keyspace list", "ctl hot list", "ctl region merge"}


def leaves(*words):
    """Every command that has none below it, as the program itself lists them."""
    below = re.search(r"Subcommands:\n((?:  .*\n)+)", run(*words, "--help")[1])
    if not below or " ".join(words) in NO_CLIENTS:
        return [" ".join(words)]
    names = re.findall(r"^  (\S+)", below.group(1), re.M)
    return [leaf for name in names for leaf in leaves(*words, name)]


class Lateness:
    """How much longer short sleeps took than they should have, in seconds: what a busy machine withholds from everybody."""

    def __init__(self):
        self.seconds = 0
        threading.Thread(target=self._watch, daemon=True).start()

    def _watch(self):
        while True:
            began = time.monotonic()
            time.sleep(0.02)
            self.seconds += time.monotonic() - began - 0.02


class Patience(Cluster):
    @classmethod
    def setUpClass(cls):
        cls.lateness = Lateness()

    def slack(self, before):
        """What may be added to a limit for work done since the lateness was `before`. Each command waits for the processor
        several times, and together with others."""
        return SLACK + 10 * (self.lateness.seconds - before)

    def setUp(self):
        super().setUp()
        records = self.write("records.tsv", "".join(f"k{i}\t{i}\n" for i in range(500)))
        spare = ["--address", f"127.0.0.1:{free_ports(1)[0]}"]
        self.commands = {
            "kv get": ["k"],
            "kv put": ["k", "v"],
            "kv del": ["k"],
            "kv cas": ["k", "v", "--expect-absent"],
            "kv ttl": ["k"],
            "kv scan": [],
            "kv checksum": [],
            "kv delete-range": ["--prefix", "none"],
            "kv load": ["--format", "tsv", records],
            "kv verify": ["--format", "tsv", records],
            "kv shell": [],
            "backup create": [self.path("backups")],
            "restore": ["--list"],
            "ctl init": [],
            "ctl members": [],
            "ctl status": [],
            "ctl compact": [],
            "ctl log-level": ["info"],
            "ctl upgrade status": [],
            "ctl upgrade finalize": [],
            "ctl checksum": [],
            "ctl add": ["--store", "4", *spare],
            "ctl remove": ["--store", "3"],
            "ctl replace": ["--old", "3", "--store", "4", *spare],
            "ctl transfer": ["--store", "2"],
            "workload run": ["set", "--seconds", "0.5"],
            "bench": ["--seconds", "0.5", "--warmup", "0"],
        }

    def run_all(self):
        """Exit code and errors of every command, each of which has ended in time."""
        late = self.lateness.seconds

        def one(name):
            began = time.monotonic()
            code, _, err = run(*name.split(), *self.commands[name], "-c", self.config, "--timeout", TIMEOUT,
                               given="get k\n", timeout=120)
            return code, err, time.monotonic() - began
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            done = dict(zip(self.commands, pool.map(one, self.commands)))
        slack = self.slack(late)
        for name, (code, err, seconds) in done.items():
            # Clients of a workload work, end what they have begun, and read the final state.
            limit = TIMEOUT * 2 + 0.5 if name in ("workload run", "bench", "kv load", "kv verify") else TIMEOUT
            self.assertLess(seconds, limit + slack, f"{name}: {err}")
        return {name: (code, err) for name, (code, err, _) in done.items()}

    def assert_unavailable(self, ended, but=()):
        for name, (code, err) in ended.items():
            if name in but:
                continue
            self.assertIn(code, (UNAVAILABLE, UNKNOWN), f"{name}: {err}")
            self.assertRegex(err, "TIMEOUT|UNAVAILABLE|UNKNOWN_OUTCOME", name)

    def test_no_command_is_forgotten(self):
        self.assertEqual(set(leaves()) - NO_CLIENTS, set(self.commands) | set(PLACEMENT) | {"redis-import"})

    def test_an_import_ends_when_its_servers_hang(self):
        with socket.create_server(("127.0.0.1", 0)) as source, socket.create_server(("127.0.0.1", 0)) as target:
            addresses = [f"127.0.0.1:{server.getsockname()[1]}" for server in (source, target)]
            code, _, err = run("redis-import", "--from", addresses[0], "--to", addresses[1], "--timeout", TIMEOUT)
        self.assertEqual(code, UNAVAILABLE, err)
        self.assertIn(addresses[0], err)

    def test_no_store_runs(self):
        ended = self.run_all()
        self.assert_unavailable(ended)
        self.assertTrue(all("Connection refused" in err for _, err in ended.values()))

    def test_no_quorum(self):
        self.boot()
        self.put("k", "v")
        self.kill(2)
        self.kill(3)
        # A leader goes on for a while.
        self.await_true(lambda: run("kv", "get", "k", "-c", self.config, "--timeout", TIMEOUT)[0] != OK, "store 1 answers")
        ended = self.run_all()
        self.assert_unavailable(ended, but=["ctl status"])
        self.assertEqual(ended["ctl status"][0], OK)

    def test_all_stores_hang(self):
        self.boot()
        for child in self.children.values():
            child.send_signal(signal.SIGSTOP)
        self.assert_unavailable(self.run_all())

    def test_one_hanging_store_delays_nobody(self):
        self.boot()
        self.put("k", "v")
        run("ctl", "transfer", "-c", self.config, "--store", 2)  # Refused if it leads already.
        self.await_true(lambda: re.search(r"^2 .* yes ", self.ok("ctl", "members", "-c", self.config), re.M),
                        "store 2 does not lead")
        self.children[1].send_signal(signal.SIGSTOP)  # The first that is listed.
        for words in (["get", "k"], ["put", "k", "w"], ["scan"]):
            late = self.lateness.seconds
            fastest = min(self.seconds_of("kv", *words, "-c", self.config) for _ in range(5))
            self.assertLess(fastest, 0.5 + self.slack(late) - SLACK, words)

    def seconds_of(self, *words):
        began = time.monotonic()
        self.ok(*words)
        return time.monotonic() - began

    def test_a_load_ends_when_the_quorum_is_lost(self):
        self.boot()
        records = self.write("many.tsv", "".join(f"k{i}\t{i}\n" for i in range(400_000)))
        load = subprocess.Popen([harness.ORRERY, "kv", "load", "--format", "tsv", records, "-c", self.config, "--timeout",
                                 "2"], stderr=subprocess.PIPE, text=True)
        self.await_true(lambda: run("kv", "get", "k100", "-c", self.config)[0] != ABSENT, "nothing is loaded", 60)
        self.kill(2)
        self.kill(3)
        began, late = time.monotonic(), self.lateness.seconds
        _, err = load.communicate(timeout=120)
        self.assertLess(time.monotonic() - began, 2 * 2 + self.slack(late))
        self.assertEqual(load.returncode, UNKNOWN, err)
        self.assertRegex(err, r"\(\d+ records were written before that\)")

    def test_signals_end_who_waits_for_input(self):
        self.boot()
        for words in (["shell"], ["load", "-"]):
            client = subprocess.Popen([harness.ORRERY, "kv", *words, "-c", self.config], stdin=subprocess.PIPE,
                                      stderr=subprocess.PIPE)
            time.sleep(1)
            self.assertIsNone(client.poll(), words)
            client.send_signal(signal.SIGINT)
            client.communicate(timeout=60)  # It would wait for ever.

    def test_a_shell_that_was_silent_for_long(self):
        self.boot()
        shell = subprocess.Popen([harness.ORRERY, "kv", "shell", "-c", self.config, "--timeout", str(TIMEOUT)],
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        time.sleep(2 * TIMEOUT)
        self.assertEqual(shell.communicate("put k v\nget k\n", timeout=20), ("ok\nv\n", ""))


class PlacementPatience(Patience):
    placement = True
    test_no_command_is_forgotten = test_one_hanging_store_delays_nobody = test_a_load_ends_when_the_quorum_is_lost = None
    test_signals_end_who_waits_for_input = test_a_shell_that_was_silent_for_long = None

    def setUp(self):
        super().setUp()
        self.commands = dict(PLACEMENT)

    def test_without_a_driver_they_say_so(self):
        self.placement = False
        self.config = self.write_config("plain.toml", 7)
        for name, (code, err) in self.run_all().items():
            if name.startswith("ctl hot"):
                continue  # Any cluster has hot keys.
            self.assertEqual(code, harness.USAGE, name)
            self.assertIn("no placement driver", err)

    def test_no_quorum(self):
        self.boot()
        self.kill(2)
        self.kill(3)
        self.await_true(lambda: run("ctl", "tso", "-c", self.config, "--timeout", TIMEOUT)[0] != OK, "store 1 answers")
        self.assert_unavailable(self.run_all(), but=FROM_MEMORY)


if __name__ == "__main__":
    harness.main(__name__)
