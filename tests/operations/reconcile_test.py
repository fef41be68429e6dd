"""What the Helm chart runs, on plain processes: `ctl reconcile`, the stop hook, and the clients' own name."""

import re

import resp
from cluster_case import main
from clusters import PATIENCE_SECONDS
from common import free_ports
from joining_test import REFUSED, UNAVAILABLE, USAGE, JoiningCase


class Reconciling(JoiningCase):
    def setUp(self):
        super().setUp()
        self.names = f"127.22.{self.hosts[0].rpartition('.')[2]}.1{{}}"
        self.hosts = [self.names.format(number) for number in range(5)]
        self.join = ",".join(self.hosts[:3])

    def words(self, step, stores, *more):
        return ["ctl", "reconcile", step, "--names", self.names, "--stores", stores, *more]

    def reconcile(self, step, stores, *more):
        done = self.attempt(*self.words(step, stores, "--timeout", PATIENCE_SECONDS, *more))
        self.assertEqual(done.exit_code, 0, done.output + done.errors)
        return done.output

    def states(self):
        return [store["state"] for store in sorted(self.ctl("store", "list"), key=lambda store: store["address"])]

    def test_each_step_acts_only_on_what_it_knows(self):
        self.refused(USAGE, ["storage.compres"], *self.words("before", 3, "--set", "storage.compres=true"))
        self.refused(UNAVAILABLE, ["state is unknown", self.hosts[2]], *self.words("install", 3, "--timeout", 1))
        for machine in range(4):
            self.boot(machine)
        self.assertIn("all stores are blank", self.reconcile("after", 4))
        self.assertIn("is founded", self.reconcile("install", 4))
        self.assertNotIn("is founded", self.reconcile("install", 4))
        self.refused(REFUSED, [f"{self.hosts[3]}:7700", "with 4 stores"], *self.words("install", 3))

        self.assertIn("versions_kept_ms is set", self.reconcile("after", 4, "--set", 'placement.versions_kept_ms="1h"'))
        self.assertEqual(self.ctl("config", "show")["versions_kept_ms"], "3600000")
        self.assertEqual(self.reconcile("after", 4, "--set", "placement.versions_kept_ms=3600000"), "")

        self.refused(USAGE, ["raft.election_ticks is 10"], *self.words("before", 4, "--set", "raft.election_ticks=20"))
        self.refused(USAGE, ["cannot read"], *self.words("before", 4, "--set", "redis.password_file=absent"))
        self.refused(USAGE, ["pd_members is 5"], *self.words("before", 3, "--set", "placement.pd_members=5"))
        self.reconcile("before", 3)
        self.assertEqual(self.states(), ["up"] * 3 + ["draining"])
        self.refused(UNAVAILABLE, ["may still exist"], *self.words("after", 3, "--timeout", 1))
        self.assertIn("drain is cancelled", self.reconcile("before", 4))
        self.assertEqual(self.states(), ["up"] * 4)

    def test_surplus_shards_are_drained_and_removed_once_they_are_switched_off(self):
        for machine in range(3):
            self.boot(machine, "--shards", 2)
        self.reconcile("install", 3, "--shards", 2)
        self.until("all shards have joined", lambda: self.states() == ["up"] * 6)
        self.assertEqual(self.reconcile("after", 3, "--shards", 2), "")
        self.refused(REFUSED, ["with 2 shards"], *self.words("install", 3))
        self.reconcile("before", 3)
        self.assertEqual(self.states(), ["up", "draining"] * 3)
        self.refused(UNAVAILABLE, ["may still run as shard 1"], *self.words("after", 3, "--timeout", 1))
        for machine in range(3):
            self.halt(machine)
            self.boot(machine)
            self.await_caught_up(machine)
        self.assertEqual(self.reconcile("after", 3).count("is removed"), 3)
        self.ctl("health", "--wait")

    def test_a_store_judges_its_own_stop(self):
        port = free_ports(1)
        closed = [word for door in ("status", "redis", "tikv", "pd", "pd-raw", "pd-v2") for word in (f"--{door}-address", "none")]
        own = f"127.0.0.1:{port}"
        self.join = ",".join([own, *self.hosts[1:3]])
        self.hosts[0] = own
        can_stop = ["ctl", "store", "can-stop", "--local", "--store", own, "--endpoints", "unknown.invalid"]
        self.refused(UNAVAILABLE, [own], *can_stop)
        self.boot(0, *closed)
        self.assertIn("has not joined", self.attempt(*can_stop, "--wait", "--timeout", PATIENCE_SECONDS).output)
        for machine in (1, 2):
            self.boot(machine)
        self.ctl("init")
        self.assertIn("can stop now", self.attempt(*can_stop, "--wait", "--timeout", PATIENCE_SECONDS).output)
        self.halt(2)
        held = self.attempt(*can_stop)
        self.assertEqual(held.exit_code, REFUSED, held.errors)
        self.assertIn("would keep 1 of 3 voters", held.output)

    def test_clients_get_another_name(self):
        self.refused(USAGE, ["--advertise-clients"], *self.store_words(0), "--advertise-clients", "a:1")
        for machine in range(3):
            self.boot(machine, "--advertise-clients", f"db-{machine}.example")
        self.reconcile("install", 3)
        with resp.Redis(6379, wait=True, host=self.hosts[1]) as redis:
            self.until("clients get the names", lambda: re.search(r"db-\d\.example", str(redis("CLUSTER", "SLOTS"))))


if __name__ == "__main__":
    main(overlap=True)
