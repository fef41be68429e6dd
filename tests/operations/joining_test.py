"""Stores without a cluster file: the commands of docs/operate/deployment.md, and wrong directories and values.

Each machine is an address of the loopback, with the default ports."""

import contextlib
import http.client
import json
import os
import re
import shlex
import shutil
import signal
import socket
import ssl
import subprocess
import tomllib
from concurrent.futures import ThreadPoolExecutor

import resp
from cluster_case import BUILD, ORRERY, ClusterCase, main
from clusters import PATIENCE_SECONDS, FaultyCluster
from common import ROOT, capture, must, start, stop
from manual import pages, tutorial

USAGE, UNAVAILABLE, REFUSED = 1, 3, 6
MANUAL = (ROOT / "docs" / "operate" / "deployment.md").read_text()
ENVIRONMENT = {key: value for key, value in os.environ.items() if not key.startswith("ORRERY_")} | {
    "PATH": f"{BUILD}:{os.environ['PATH']}"}
# A machine is a folder. Clients wait longer than by default, because this one may be busy.
WORKSTATION = f"""
set -o pipefail
ssh() {{ (cd "$1" && shift && "$@"); }}
orrery() {{ case $1 in kv | ctl) command orrery "$@" --timeout {PATIENCE_SECONDS} ;; *) command orrery "$@" ;; esac; }}
"""


def section(heading):
    return MANUAL.split(f"\n## {heading}\n")[1].split("\n#")[0]


def page(host, path, tls=None, port=7780):
    """The status and the text; (0, "") if nobody answers."""
    connection = (http.client.HTTPSConnection(host, port, context=tls, timeout=PATIENCE_SECONDS) if tls
                  else http.client.HTTPConnection(host, port, timeout=PATIENCE_SECONDS))
    with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()
    return 0, ""


class JoiningCase(ClusterCase):
    def setUp(self):
        super().setUp()
        self.hosts = self.claim_hosts(5)
        self.join = ",".join(self.hosts[:3])
        self.processes = {}

    def claim_hosts(self, count):
        """No other test gets them meanwhile, as with free_ports."""
        claim = self.enterContext(socket.socket(socket.AF_UNIX))
        for first in range(10, 250, count):
            with contextlib.suppress(OSError):
                claim.bind(f"\0orrery-test-hosts-{first}")
                return [f"127.21.0.{first + offset}" for offset in range(count)]
        return self.fail("no free addresses on the loopback")

    def launch(self, machine, command, cwd=None, **variables):
        with open(self.folder / f"{machine}.log", "a") as log:
            process = start(command, stdout=log, stderr=log, cwd=cwd or self.folder, env=ENVIRONMENT | variables)
        self.addCleanup(stop, process, 0)
        self.processes[machine] = process

    def log(self, machine):
        return (self.folder / f"{machine}.log").read_text()

    def data(self, machine):
        return self.folder / f"data-{machine}"

    def store_words(self, machine):
        return ["store", "--join", self.join, "--advertise", self.hosts[machine], "--data-dir", self.data(machine), "--share", 5]

    def boot(self, machine, *words, **variables):
        self.data(machine).mkdir(exist_ok=True)
        self.launch(machine, [ORRERY, *self.store_words(machine), *words], **variables)

    def halt(self, machine):
        self.assertEqual(stop(self.processes[machine], PATIENCE_SECONDS), 0, self.log(machine))

    def attempt(self, *words, **variables):
        return capture([ORRERY, *words], 2 * PATIENCE_SECONDS, cwd=self.folder, env=ENVIRONMENT | variables)

    def ctl(self, *words):
        done = self.attempt("ctl", *words, "--timeout", PATIENCE_SECONDS, "-o", "json", ORRERY_JOIN=self.join)
        self.assertEqual(done.exit_code, 0, done.errors)
        return json.loads(done.output) if done.output else None

    def refused(self, code, names, *words, **variables):
        done = self.attempt(*words, **variables)
        self.assertEqual(done.exit_code, code, f"{words}: {done.errors}")
        for name in names:
            self.assertIn(str(name), done.errors.splitlines()[-1])

    def await_reason(self, machine, words):
        self.until(f"machine {machine} says {words}", lambda: words in page(self.hosts[machine], "/ready")[1])

    def await_caught_up(self, machine):
        self.until(f"machine {machine} catches up", lambda: page(self.hosts[machine], "/caught-up")[0] == 200)

    def id_of(self, machine):
        return self.ctl("store", "show", "--store", f"{self.hosts[machine]}:7700")["store"]


class Manual(JoiningCase):
    def typed(self, command):
        """With the machines' names replaced by their addresses."""
        return re.sub(r"\bdb(\d)\.db\.example", lambda name: self.hosts[int(name[1]) - 1], command)

    def test_eight_commands_make_a_secure_cluster(self):
        """They run under the variables of the container image, which has no cluster file."""
        image = " ".join(re.findall(r"(?m)^ENV (.*)", (ROOT / "deploy" / "container" / "Containerfile").read_text()))
        variables = dict(word.split("=", 1) for word in shlex.split(image))
        variables = {name: value for name, value in variables.items() if not os.path.exists(value)}  # This machine may have one.
        blocks = [[step.command for step in tutorial.steps(f"```sh\n{code}```")]
                  for _, code in pages.blocks(section("Create a cluster"), "sh")]
        certificates, on_each_machine, founding, trial = blocks
        self.assertLessEqual(len(certificates + on_each_machine + founding), 8)
        homes = [self.folder / f"db{number}.db.example" for number in (1, 2, 3, 4)]
        for home in homes[:3]:
            home.mkdir()

        def on_workstation(commands):
            script = "\n".join([WORKSTATION, *map(self.typed, commands)])
            return must(["bash", "-e", "-c", script], "the manual", 4 * PATIENCE_SECONDS, cwd=self.folder,
                        env=ENVIRONMENT | variables)

        def on_machine(machine):
            *first, last = map(self.typed, on_each_machine)
            script = "\n".join([f"hostname() {{ echo {self.hosts[machine]}; }}", *first, f"exec {last}"])
            self.launch(machine, ["bash", "-e", "-c", script], cwd=homes[machine], **variables)

        on_workstation(certificates)
        self.assertEqual(sorted(os.listdir(homes[0] / "certs")), ["ca.pem", "store-any.key", "store-any.pem"])
        shutil.copytree(homes[0], homes[3])
        for machine in range(3):
            on_machine(machine)
        anybody = ssl.create_default_context(cafile=self.folder / "certs" / "ca.pem")
        anybody.check_hostname = False
        self.until("blank stores answer", lambda: all(page(host, "/health", anybody)[0] == 200 for host in self.hosts[:3]))
        self.until("a store asks for init", lambda: "ctl init" in page(self.hosts[0], "/caught-up", anybody)[1])

        must([ORRERY, "cert", "user", "alice"], "cert", cwd=self.folder)
        must([ORRERY, "cert", "ca", "--dir", "other"], "cert", cwd=self.folder)
        must([ORRERY, "cert", "user", "root", "--dir", "other"], "cert", cwd=self.folder)
        init = ["ctl", "init", "--endpoints", self.join, "--timeout", PATIENCE_SECONDS]
        self.refused(REFUSED, ["TLS is required", "--certificates"], *init)
        self.refused(REFUSED, ["same CA"], *init, "--certificates", "other")
        self.refused(REFUSED, ["only the user root"], *init, "--certificates", "certs", "--user", "alice")

        (self.folder / "alice.txt").write_text("secret\n")
        more = ["orrery ctl user create alice --password-file alice.txt", "orrery kv get hello"]
        output = on_workstation([*founding, *trial, *more])
        self.assertRegex(output, r"(?s)^cluster \d+ is initialised with 3 stores\n.*world\n$")
        on_machine(3)
        self.until("a fourth store joins", lambda: page(self.hosts[3], "/caught-up", anybody)[0] == 200)
        self.assertEqual(page(self.hosts[3], "/status", anybody)[0], 401)
        with resp.Redis(6379, anybody, host=self.hosts[3]) as redis:
            self.until("the password works", lambda: redis("AUTH", "alice", "secret") == "OK")
        for port in (20160, 2379, 2389, 2399):
            socket.create_connection((self.hosts[3], port), PATIENCE_SECONDS).close()

    def test_a_cluster_file_and_a_store_that_the_unit_adds(self):
        text = section("With a cluster file").replace("/var/lib/orrery", "data")
        ((_, first),) = pages.blocks(text, "toml")
        top, table = first.split("[[store]]")
        (self.folder / "cluster.toml").write_text(top + "".join(
            "[[store]]" + table.replace("id = 1", f"id = {number + 1}").replace("10.0.0.1", self.hosts[number])
            for number in range(3)))
        store, init, status = (shlex.split(span)[1:] for span in pages.spans(text) if span.startswith("orrery "))
        for machine in range(3):
            self.data(machine).mkdir()
            shutil.copy(self.folder / "cluster.toml", self.data(machine))
            # The environment must not reach a store that the file lists.
            self.launch(machine, [ORRERY, *(machine + 1 if word == "1" else word for word in store)], cwd=self.data(machine),
                        ORRERY_JOIN=self.hosts[4], ORRERY_ADVERTISE=self.hosts[4], ORRERY_SET="auth.required=true")
        self.refused(REFUSED, ["run `ctl init` with that file"], "ctl", "init", "--endpoints", self.join,
                     "--timeout", PATIENCE_SECONDS)
        for words in (init, status):
            self.assertEqual(self.attempt(*words, "--timeout", PATIENCE_SECONDS, ORRERY_JOIN=self.hosts[4]).exit_code, 0)

        def run_unit(machine, name, **variables):
            unit = (ROOT / "deploy" / "debian" / name).read_text().replace("%i", "4").replace("%H", self.hosts[machine])
            unit = unit.replace("/var/lib/orrery", str(self.data(machine))).replace("/etc/orrery", str(self.folder))
            defaults = dict(word.split("=") for word in re.search(r"(?m)^Environment=(.*)", unit)[1].split())
            self.launch(machine, [ORRERY, *re.search(r"(?m)^ExecStart=(.*)", unit)[1].split()[1:]], **defaults, **variables)
            self.await_caught_up(machine)
            with resp.Redis(6379, host=self.hosts[machine]) as redis:
                self.assertEqual(redis("INCR", "units"), machine - 2)

        for machine in (3, 4):
            self.data(machine).mkdir()
        (self.data(3) / "new-4").touch()
        run_unit(3, "orrery@.service")
        run_unit(4, "orrery.service", ORRERY_JOIN=self.join)
        self.assertEqual(self.id_of(3), 4)
        self.assertEqual(self.ctl("init")["cluster"], tomllib.loads(top)["cluster_id"])


class Directories(JoiningCase):
    def replace_directory(self, machine, name):
        """By an empty one, as when its mount is missing."""
        self.data(machine).rename(self.folder / name)
        self.data(machine).mkdir()

    def return_directory(self, machine, name):
        shutil.rmtree(self.data(machine))
        (self.folder / name).rename(self.data(machine))

    def test_missing_mounts_found_nothing_and_cost_nothing(self):
        for machine in (0, 1):
            self.boot(machine)
        self.await_reason(0, "run `orrery ctl init")
        self.refused(UNAVAILABLE, [self.hosts[2], "every endpoint must"], "ctl", "init", "--endpoints", self.join, "--timeout", 2)
        self.refused(UNAVAILABLE, ["it is blank"], "ctl", "status", "--endpoints", self.join)
        self.assertFalse((self.data(0) / "IDENT").exists())
        self.boot(2)
        twin = start([ORRERY, "ctl", "init", "--endpoints", ",".join(self.hosts[2::-1]), "--timeout", PATIENCE_SECONDS],
                     env=ENVIRONMENT, stdout=subprocess.DEVNULL)
        cluster = self.ctl("init")["cluster"]
        self.assertEqual(twin.wait(2 * PATIENCE_SECONDS), 0)
        self.assertTrue(self.ctl("upgrade", "status")["finalized"])
        self.assertEqual(self.attempt("kv", "put", "k", "v", "--timeout", PATIENCE_SECONDS, ORRERY_JOIN=self.join).exit_code, 0)

        for machine in (0, 1):
            self.halt(machine)
            self.replace_directory(machine, f"unmounted-{machine}")
        for machine in (0, 1):
            self.boot(machine)
        self.await_reason(0, "data directories mounted")
        self.assertEqual(self.ctl("init", "--no-wait")["cluster"], cluster)
        self.assertEqual([(self.data(machine) / "IDENT").exists() for machine in range(3)], [False, False, True])
        self.halt(1)
        self.return_directory(1, "unmounted-1")
        self.boot(1)
        self.await_caught_up(0)
        self.assertEqual(self.id_of(0), 1)
        self.assertEqual(self.attempt("kv", "get", "k", "--timeout", PATIENCE_SECONDS, ORRERY_JOIN=self.join).output, "v\n")

        self.halt(0)
        self.return_directory(0, "unmounted-0")
        self.refused(REFUSED, ["newer data directory", "it is kept"], *self.store_words(0), "--rejoin")
        self.refused(REFUSED, ["belongs to store 1, not to store 7"], *self.store_words(0), "--id", 7, "--new")
        self.assertEqual(list(self.data(0).glob("damaged-*")), [])

    def test_a_store_that_has_forgotten_the_others_waits_until_one_answers(self):
        for machine in range(3):
            self.boot(machine)
        self.ctl("init")
        self.boot(3)
        self.await_caught_up(3)
        for machine in (3, 2, 1, 0):
            stop(self.processes[machine], 0)
        (self.data(3) / "CLUSTER").unlink()
        self.boot(3)
        self.await_reason(3, "no reachable leader")
        for machine in range(3):
            self.boot(machine)
        self.await_caught_up(3)

    def test_a_removed_store_stays_out_or_rejoins(self):
        self.join = self.hosts[0]
        self.boot(0)
        self.ctl("init")
        self.assertEqual(self.ctl("config", "show")["replicas"], "1")
        self.boot(1, "--label", "rack=r", "--redis-address", "none", ORRERY_LABELS="host=h1,zone=",
                  ORRERY_SET="raft.heartbeat_ticks=2; name='a;b'\nlimits.slow_request_ms=30m")
        self.await_caught_up(1)
        first = self.id_of(1)
        self.assertEqual(self.ctl("store", "show", "--store", first)["labels"], {"host": "h1", "rack": "r"})
        self.assertRegex(page(self.hosts[1], "/config")[1], r"slow_request_ms\D+1800000")
        self.assertRaises(ConnectionRefusedError, socket.create_connection, (self.hosts[1], 6379))
        for is_running in (True, False):
            store = self.id_of(1)
            self.ctl("store", "drain", "--store", store, "--wait")
            if not is_running:
                self.halt(1)
            self.ctl("store", "remove", "--store", store)
            if is_running:
                self.await_reason(1, "this store was removed")
                self.halt(1)
            self.refused(REFUSED, [f"store {store} was removed", "--rejoin"], *self.store_words(1))
            self.boot(1, ORRERY_REJOIN="true")
            self.await_caught_up(1)
            self.assertNotEqual(self.id_of(1), store)
        self.assertIn("now in quarantine", self.log(1))

        self.halt(1)
        self.join = self.hosts[2]
        with ThreadPoolExecutor() as pool:
            healthy = pool.submit(self.attempt, "ctl", "health", "--wait", "--timeout", PATIENCE_SECONDS, ORRERY_JOIN=self.join)
            self.boot(2)
            founded = self.attempt("ctl", "init", "--timeout", PATIENCE_SECONDS, ORRERY_JOIN=self.join)
            self.assertEqual(founded.exit_code, 0, founded.errors)
            self.assertIn("fewer than three endpoints", founded.errors)
            self.assertEqual(healthy.result().exit_code, 0)
        self.refused(REFUSED, ["--join leads to cluster", "mount the right disk"], *self.store_words(1))
        self.refused(REFUSED, ["of one cluster only"], "ctl", "init", "--endpoints", f"{self.hosts[0]},{self.hosts[2]}")

    def test_only_the_operator_gives_up_data_that_is_needed(self):
        self.join = self.hosts[0]
        self.boot(0)
        self.ctl("init")
        self.boot(1)
        self.await_caught_up(1)
        store = self.id_of(1)
        self.until("the new store gets a region's only replica", lambda: any(
            row["leader"] == store for row in self.ctl("region", "list")) or self.attempt(
            "ctl", "region", "move", "--region", 2, "--from", 1, "--to", store, ORRERY_JOIN=self.join).exit_code == 0)
        self.halt(1)
        self.replace_directory(1, "lost")
        self.boot(1)
        self.await_reason(1, f"start once with --id {store} --new")
        self.halt(1)
        self.refused(REFUSED, [f"give --id {store}"], *self.store_words(1), "--id", 77, "--new")
        self.boot(1, "--id", store, "--new")
        self.until("it takes the id", lambda: f"store {store} serves" in self.log(1).split("start once with")[-1])

    def test_a_repetition_completes_an_interrupted_init(self):
        cluster = self.define(2, launcher=FaultyCluster, services=())
        marks = [cluster.data(store) / "FOUNDING" for store in cluster.stores]
        # The command reaches both stores, but they cannot elect a leader.
        with cluster.fault("link", {1: cluster.port(2), 2: cluster.port(1)}):
            for store in cluster.stores:
                cluster.start(store, "--new")
            self.until("the founding stops halfway", lambda: "repeat this command" in self.attempt(
                "ctl", "init", "-c", cluster.config, "--no-wait", "--timeout", 2).errors)
            for store in cluster.stores:
                cluster.stop(store, kill=True)
        self.assertEqual([mark.exists() for mark in marks], [True, True])
        for store in cluster.stores:
            cluster.start(store)
        self.assertEqual(cluster.ctl("upgrade", "status")["cluster_version"], 1)
        cluster.ctl("init")
        self.assertTrue(cluster.ctl("upgrade", "status")["finalized"])
        self.assertEqual(cluster.ctl("config", "show")["adapt_raw"], "true")
        self.assertEqual([mark.exists() for mark in marks], [False, False])


class Endpoints(JoiningCase):
    def test_a_paused_store_costs_commands_no_attempt(self):
        for machine in range(3):
            self.boot(machine)
        self.ctl("init")
        first = next(machine for machine in range(3) if self.id_of(machine) == 1)
        others = ",".join(self.hosts[machine] for machine in range(3) if machine != first)
        self.processes[first].send_signal(signal.SIGSTOP)
        self.addCleanup(self.processes[first].send_signal, signal.SIGCONT)
        # One attempt at the paused store would take longer than the whole command may.
        command = ["ctl", "tso", "--endpoints", others, "--timeout", 0.9]
        self.until("a command gets a timestamp", lambda: self.attempt(*command).exit_code == 0)


class Values(JoiningCase):
    def test_each_wrong_value_is_named_with_its_remedy(self):
        self.data(0).mkdir()
        (self.data(1) / "mounted" / "IDENT").parent.mkdir(parents=True)
        (self.data(1) / "mounted" / "IDENT").touch()
        (self.data(3) / "engine").mkdir(parents=True)
        good = self.store_words(0)
        for code, names, words, variables in (
                (USAGE, ["--advertise"], ["store", "--join", self.join, "--data-dir", self.data(0)], {}),
                (USAGE, ["--data-dir"], ["store"], {"ORRERY_JOIN": self.join, "ORRERY_ADVERTISE": self.hosts[0]}),
                (USAGE, ["ORRERY_JOIN", "without a scheme"], ["store"], {"ORRERY_JOIN": f"http://{self.hosts[0]}:1"}),
                (USAGE, ["must name this machine"], ["store", "--join", self.join, "--advertise", "0.0.0.0"], {}),
                (USAGE, ["shifts port 2379", "--pd-address"],
                 ["store", "--join", self.join, "--advertise", f"{self.hosts[0]}:2000", "--data-dir", self.data(0)], {}),
                (USAGE, ["omit --id, --new"], [*good, "--new"], {}),
                (USAGE, ["ORRERY_REJOIN", "true or false"], good, {"ORRERY_REJOIN": "yes"}),
                (USAGE, ["NAME=VALUE"], good, {"ORRERY_LABELS": "zone"}),
                (USAGE, ["KEY=VALUE"], [*good, "--set", "auth.required"], {}),
                (USAGE, ["--set raft.tock_ms: unknown key", "configuration.md"], [*good, "--set", "raft.tock_ms=1"], {}),
                (USAGE, ["--set placement.replicas: is 10", "1 to 9"], good, {"ORRERY_SET": "placement.replicas=10"}),
                (USAGE, ["auth.required", "true or false"], [*good, "--set", "auth.required=yes"], {}),
                *((USAGE, ["seems to contain the setting auth.required"], good, {"ORRERY_SET": f"name={rest}auth.required=true"})
                  for rest in ("shop,", "shop, ", "shop ", "bob's;", '"shop",')),
                (USAGE, ["seems to contain the setting name"], [*good, "--set", "raft.tick_ms=50;name=shop"], {}),
                (USAGE, ["ORRERY_JOIN", "is empty"], ["store"], {"ORRERY_JOIN": " , "}),
                (USAGE, ["cluster_id is not a setting"], [*good, "--set", "cluster_id=3"], {}),
                (USAGE, ["needs --certificates"], [*good, "--set", "auth.required=true"], {}),
                (USAGE, ["store-any.pem", "orrery cert store --any"], [*good, "--certificates", "absent"], {}),
                (REFUSED, ["does not exist", "mount its disk"], self.store_words(2), {}),
                (REFUSED, ["mounted does: give that as --data-dir"], self.store_words(1), {}),
                (5, ["holds data but no IDENT"], self.store_words(3), {})):
            with self.subTest(words=words, variables=variables):
                self.refused(code, names, *words, **variables)
        self.assertFalse(self.data(2).exists())
        with socket.create_server((self.hosts[0], 6379)):
            self.refused(REFUSED, ["6379", "--redis-address"], *good)

    def test_a_store_that_others_cannot_reach_is_no_founder(self):
        self.join = f"{self.hosts[1]}:7710"
        self.data(0).mkdir()
        self.launch(0, [ORRERY, "store", "--join", self.join, "--advertise", f"{self.hosts[0]}:7710",
                        "--listen-address", self.join, "--data-dir", self.data(0)])
        self.until("it notices", lambda: "does not lead to this process" in page(self.hosts[1], "/ready", port=7790)[1])
        self.refused(UNAVAILABLE, ["correct its --advertise"], "ctl", "init", "--endpoints", self.join, "--timeout", 2)
        self.halt(0)
        self.assertFalse((self.data(0) / "IDENT").exists())


if __name__ == "__main__":
    main(overlap=True)
