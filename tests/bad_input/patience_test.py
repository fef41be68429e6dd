"""Clients whose cluster does not answer: every command ends and says why, and one hanging store stops nobody."""
import concurrent.futures
import re
import signal
import socket
import subprocess
import time

import harness
from harness import ABSENT, Cluster, OK, PATIENCE_SECONDS, UNAVAILABLE, UNKNOWN, free_ports, run
from manual.programs import listed_commands

TIMEOUT = 1
# Starting the process.
SLACK = 4
NO_CLIENTS = {"store", "pd", "host", "dev", "redis", "migrate", "workload list", "cert", "inspect", "backup list",
              "backup verify", "backup remove", "backup prune", "recover", "completion", "encryption", "sql-blacklist"}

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
    "ctl member transfer": ["--store", "3"],
    "ctl gc list": [],
    "ctl gc set": ["--service", "a"],
    "ctl gc remove": ["--service", "a"],
    "ctl keyspace list": [],
    "ctl keyspace create": ["a"],
    "ctl keyspace delete": ["a"],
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
    "watch": [],
    "backup follow": [],
}
# What a leader that is cut off believes may still be read, and made the ground of a refusal.
FROM_MEMORY = {"ctl store list", "ctl store show", "ctl region list", "ctl region show", "ctl region why", "ctl region move",
               "ctl region transfer", "ctl region scatter", "ctl operator list", "ctl operator cancel", "ctl gc list",
               "ctl keyspace list", "ctl keyspace delete", "ctl hot list", "ctl region merge"}
# These report an outage as their answer, with this exit code.
DIAGNOSES = {"ctl health": 8, "ctl store can-stop": 6, "ctl diagnostics": OK}


def leaves(*words):
    """Every command that has none below it, as the program itself lists them."""
    names = listed_commands(run(*words, "--help")[1])
    if not names or " ".join(words) in NO_CLIENTS:
        return [" ".join(words)]
    return [leaf for name in names for leaf in leaves(*words, name)]


def catches(pid, number):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        return int(re.search(r"SigCgt:\s*(\w+)", status.read()).group(1), 16) >> (number - 1) & 1


class Patience(Cluster):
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
            "ctl health": [],
            "ctl diagnostics": [self.path("diagnostics.json")],
            "ctl store can-stop": ["--store", "1"],
            "ctl store maintenance": ["--store", "3"],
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

    def run_all(self, check):
        """Runs every command, and check(name, exit code, errors) on each."""
        def one(name, timeout):
            # Clients of a workload work, end what they have begun, and read the final state.
            limit = timeout * 2 + 0.5 if name in ("workload run", "bench", "kv load", "kv verify") else timeout
            began = time.monotonic()
            code, _, err = run(*name.split(), *self.commands[name], "-c", self.config, "--timeout", timeout, given="get k\n")
            harness.report("a command outlasts its --timeout by", time.monotonic() - began - limit, SLACK)
            if name in DIAGNOSES:
                self.assertEqual(code, DIAGNOSES[name], f"{name}: {err}")
            else:
                check(name, code, err)
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda name: harness.with_growing_timeout(lambda timeout: one(name, timeout), TIMEOUT), self.commands))

    def assert_unavailable(self, name, code, err):
        self.assertIn(code, (UNAVAILABLE, UNKNOWN), f"{name}: {err}")
        self.assertRegex(err, "TIMEOUT|UNAVAILABLE|UNKNOWN_OUTCOME", name)

    def test_no_command_is_forgotten(self):
        self.assertEqual(set(leaves()) - NO_CLIENTS, set(self.commands) | set(PLACEMENT) | {"redis-import", "ctl reconcile"})

    def test_an_import_ends_when_its_servers_hang(self):
        with socket.create_server(("127.0.0.1", 0)) as source, socket.create_server(("127.0.0.1", 0)) as target:
            addresses = [f"127.0.0.1:{server.getsockname()[1]}" for server in (source, target)]
            code, _, err = run("redis-import", "--from", addresses[0], "--to", addresses[1], "--timeout", TIMEOUT)
        self.assertEqual(code, UNAVAILABLE, err)
        self.assertIn(addresses[0], err)

    def test_reconciling_ends_when_the_stores_hang(self):
        port = free_ports(1)[0]
        with socket.create_server(("127.0.0.10", port)):
            for step in ("before", "install", "after"):
                code, _, err = run("ctl", "reconcile", step, "--names", f"127.0.0.1{{}}:{port}", "--stores", 1, "--timeout", TIMEOUT)
                self.assertEqual(code, UNAVAILABLE, f"{step}: {err}")
                self.assertIn(f"127.0.0.10:{port}", err, step)

    def test_no_store_runs(self):
        def check(name, code, err):
            self.assert_unavailable(name, code, err)
            self.assertIn("Connection refused", err, name)
        self.run_all(check)

    def test_no_quorum(self):
        self.boot()
        self.put("k", "v")
        self.kill(2)
        self.kill(3)
        # A leader goes on for a while.
        self.await_true(lambda: run("kv", "get", "k", "-c", self.config, "--timeout", TIMEOUT)[0] != OK, "store 1 answers")
        self.run_all(lambda name, code, err: self.assertEqual(code, OK, err) if name == "ctl status"
                     else self.assert_unavailable(name, code, err))

    def test_all_stores_hang(self):
        self.boot()
        for child in self.children.values():
            child.send_signal(signal.SIGSTOP)
        self.run_all(self.assert_unavailable)

    def test_one_hanging_store_delays_nobody(self):
        self.boot()
        self.put("k", "v")
        run("ctl", "transfer", "-c", self.config, "--store", 2)
        self.await_true(lambda: re.search(r"^2 .* yes ", self.ok("ctl", "members", "-c", self.config), re.M),
                        "store 2 does not lead")
        self.children[1].send_signal(signal.SIGSTOP)  # The first that is listed.
        for words in (["get", "k"], ["put", "k", "w"], ["scan"]):
            fastest = min(self.seconds_of("kv", *words, "-c", self.config) for _ in range(5))
            harness.report(f"`kv {words[0]}` beside a hanging store, best of 5", fastest, 0.5)

    def seconds_of(self, *words):
        began = time.monotonic()
        self.ok(*words)
        return time.monotonic() - began

    def test_a_load_ends_when_the_quorum_is_lost(self):
        self.boot()
        records = self.write("many.tsv", "".join(f"k{i}\t{i}\n" for i in range(1_000_000)))
        load = self.spawn("kv", "load", "--format", "tsv", records, "-c", self.config, "--timeout", 2, stderr=subprocess.PIPE,
                          text=True)
        self.await_true(lambda: run("kv", "get", "k100", "-c", self.config)[0] != ABSENT, "nothing is loaded")
        self.kill(2)
        self.kill(3)
        with harness.timed("a load ends when the quorum is lost", 2 * 2 + SLACK):
            _, err = load.communicate(timeout=PATIENCE_SECONDS)
        self.assertEqual(load.returncode, UNKNOWN, err)
        self.assertRegex(err, r"\(\d+ records were written before that\)")

    def test_signals_end_who_waits_for_input(self):
        self.boot()
        for words in (["shell"], ["load", "-"]):
            client = self.spawn("kv", *words, "-c", self.config, stdin=subprocess.PIPE, stderr=subprocess.PIPE)
            time.sleep(1)
            self.assertIsNone(client.poll(), words)
            client.send_signal(signal.SIGINT)
            client.communicate(timeout=PATIENCE_SECONDS)  # It would wait for ever.

    def test_an_interrupted_write_has_an_unknown_outcome(self):
        self.boot()
        self.kill(2)
        self.kill(3)
        reads = {"kv get", "kv ttl", "kv scan", "kv checksum", "kv verify"}
        clients = {name: self.spawn(*name.split(), *self.commands[name], "-c", self.config, "--timeout", 3600,
                                    stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) for name in leaves("kv")}
        for name, client in clients.items():
            self.await_true(lambda pid=client.pid: catches(pid, signal.SIGTERM), f"{name} has no signal handler")
            client.send_signal(signal.SIGTERM)
            client.wait(PATIENCE_SECONDS)
            self.assertEqual(client.returncode, UNAVAILABLE if name in reads else UNKNOWN, f"{name}: {client.communicate()[1]}")

    def test_any_command_goes_on_after_it_was_suspended_for_longer_than_its_timeout(self):
        self.boot()
        self.kill(2)
        self.kill(3)
        client = self.spawn("kv", "put", "k", "v", "-c", self.config, "--timeout", 15, stderr=subprocess.PIPE, text=True)
        self.await_true(lambda: catches(client.pid, signal.SIGTERM), "the command has no signal handler")
        client.send_signal(signal.SIGSTOP)
        self.start(2)
        time.sleep(16)
        client.send_signal(signal.SIGCONT)
        self.assertEqual(client.wait(PATIENCE_SECONDS), OK, client.communicate()[1])

    def test_a_shell_that_was_silent_for_long(self):
        self.boot()

        def check(timeout):
            shell = self.spawn("kv", "shell", "-c", self.config, "--timeout", timeout, stdin=subprocess.PIPE,
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
            time.sleep(2 * timeout)
            self.assertEqual(shell.communicate("put k v\nget k\n", timeout=PATIENCE_SECONDS), ("ok\nv\n", ""))
        harness.with_growing_timeout(check, TIMEOUT)


class PlacementPatience(Patience):
    placement = True
    test_no_command_is_forgotten = test_one_hanging_store_delays_nobody = test_a_load_ends_when_the_quorum_is_lost = None
    test_signals_end_who_waits_for_input = test_a_shell_that_was_silent_for_long = None
    test_an_interrupted_write_has_an_unknown_outcome = None

    def setUp(self):
        super().setUp()
        self.commands = {**PLACEMENT, "backup follow": [self.path("changes")]}

    def test_without_a_driver_they_say_so(self):
        self.placement = False
        self.config = self.write_config("plain.toml", 7)

        def check(name, code, err):
            if not name.startswith("ctl hot"):  # Any cluster has hot keys.
                self.assertEqual(code, harness.USAGE, name)
                self.assertIn("no placement driver", err)
        self.run_all(check)

    def test_no_quorum(self):
        self.boot()
        self.kill(2)
        self.kill(3)
        self.await_true(lambda: run("ctl", "tso", "-c", self.config, "--timeout", TIMEOUT)[0] != OK, "store 1 answers")
        self.run_all(lambda name, code, err: name in FROM_MEMORY or self.assert_unavailable(name, code, err))


if __name__ == "__main__":
    harness.main(__name__, overlap=True)
