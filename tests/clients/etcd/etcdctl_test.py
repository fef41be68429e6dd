"""etcdctl against the placement driver, also while its leaders die. Without etcdctl it exits with 77, which counts as skipped.

Usage: etcdctl_test.py ORRERY [TEST ...]
"""
import http.client
import json
import os
import signal
import subprocess
import sys
import unittest

from etcd_rig import PATIENCE_SECONDS, grpc, must, orrery_cluster, pb, start, stop, wait_for

ORRERY = sys.argv.pop(1)


def page(client, path, method="GET"):
    """The status and the text of an HTTP page."""
    connection = http.client.HTTPConnection(client.address, timeout=PATIENCE_SECONDS)
    try:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


class Etcdctl(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(orrery_cluster(ORRERY))
        self.command = ["etcdctl", "--endpoints", ",".join(client.address for client in self.cluster.clients.values()),
                        "--dial-timeout", "60s", "--command-timeout", "60s"]
        self.environment = {name: value for name, value in os.environ.items() if "proxy" not in name.lower()}

    def ctl(self, *words, **options):
        return must([*self.command, *words], "etcdctl", PATIENCE_SECONDS, env=self.environment, **options)

    def begin(self, name, *words):
        """A process that goes on, and the file with its output."""
        path = self.cluster.folder / name
        with open(path, "w") as output:
            process = start([*self.command, *words], stdout=output, stderr=subprocess.DEVNULL, env=self.environment)
        self.addCleanup(stop, process)
        return process, path

    def await_text(self, path, text):
        wait_for(f"{path.name} prints {text}", PATIENCE_SECONDS, lambda: text in path.read_text())

    def leader(self):
        def claims():
            running = [store for store in self.cluster.clients if store in self.cluster.processes]
            return next((store for store in running if self.cluster.clients[store].call("Status").leader == store), None)

        return wait_for("a member leads", PATIENCE_SECONDS, claims)

    def await_reads(self, store):
        client = self.cluster.clients[store]
        wait_for(f"member {store} serves", PATIENCE_SECONDS, lambda: not isinstance(client.call("Range", key=b"k"), tuple))

    def test_commands(self):
        self.assertEqual(self.ctl("put", "a", "1"), "OK\n")
        _, watched = self.begin("watch", "watch", "--prefix", "--rev", 2, "")
        script = self.cluster.folder / "txn"
        script.write_text('value("a") = "1"\n\nput b 2\nget a\n\nput b 3\n\n')
        with script.open() as lines:
            self.assertEqual(self.ctl("txn", stdin=lines).split(), ["SUCCESS", "OK", "a", "1"])
        lease = self.ctl("lease", "grant", 600).split()[1]
        self.ctl("put", "c", "3", "--lease", lease)
        self.assertIn("attached keys([c])", self.ctl("lease", "timetolive", lease, "--keys"))
        self.assertIn("keepalived with TTL(600)", self.ctl("lease", "keep-alive", "--once", lease))
        self.ctl("lease", "revoke", lease)
        self.await_text(watched, "DELETE")
        self.assertEqual(watched.read_text().split(), "PUT a 1 PUT b 2 PUT c 3 DELETE c".split())
        self.assertEqual(self.ctl("get", "--from-key", "", "--rev", 4, "--keys-only").split(), ["a", "b", "c"])
        self.assertEqual(self.ctl("compaction", 5), "compacted revision 5\n")
        self.assertEqual(len(self.ctl("member", "list").splitlines()), 3)
        self.assertEqual(len(json.loads(self.ctl("endpoint", "status", "-w", "json"))), 3)
        self.ctl("endpoint", "health")

    def test_what_clients_ask_when_they_connect(self):
        # With URLs as endpoints, etcdctl sends a whole URL as :authority.
        self.command[2] = ",".join(f"http://{client.address}" for client in self.cluster.clients.values())
        for words in ([], ["--cluster"]):
            members = json.loads(self.ctl("endpoint", "status", "-w", "json", *words))
            self.assertEqual([member["Status"]["version"] for member in members], ["3.4.31"] * 3)
        self.assertEqual([self.ctl("alarm", verb) for verb in ("list", "disarm")], ["", ""])
        for client in self.cluster.clients.values():
            self.assertEqual(page(client, "/version"), (200, '{"etcdserver":"3.4.31","etcdcluster":"3.4.0"}'))
            wait_for("it is healthy", PATIENCE_SECONDS, lambda one=client: page(one, "/health") == (200, '{"health":"true"}'))
        self.assertEqual([page(client, path, "POST")[0] for path in ("/health", "/v3/kv/range")], [405, 404])
        self.assertEqual(client.call("Alarm", action="ACTIVATE", alarm="NOSPACE")[0], "UNIMPLEMENTED")
        self.assertEqual(list(client.call("Alarm", action="DEACTIVATE", alarm="NOSPACE").alarms), [])

    def test_a_full_quota_raises_no_alarm(self):
        client = self.cluster.clients[1]
        answers = [client.call("Put", key=b"%d" % n, value=bytes(2**20)) for n in range(16)]
        self.assertEqual(answers[-1], ("RESOURCE_EXHAUSTED", "etcdserver: mvcc: database space exceeded"))
        self.assertEqual(self.ctl("alarm", "list"), "")
        self.assertEqual(self.ctl("put", "small", "fits"), "OK\n")

    def test_lock_and_election_hold_while_leaders_die(self):
        holders = [self.begin("holder", "lock", "--ttl", 60, "mutex"), self.begin("elected", "elect", "office", "first")]
        self.await_text(holders[0][1], "mutex/")
        self.await_text(holders[1][1], "first")
        rivals = [self.begin("waiter", "lock", "--ttl", 60, "mutex"), self.begin("candidate", "elect", "office", "second")]
        wait_for("the rivals wait", PATIENCE_SECONDS, lambda: len(self.ctl("get", "--prefix", "", "--keys-only").split()) == 4)
        keys = self.ctl("get", "--prefix", "")
        for _ in range(3):
            leader = self.leader()
            self.cluster.stop(leader, kill=True)
            self.leader()
            self.cluster.start(leader)
            self.await_reads(leader)
        self.assertEqual(self.ctl("get", "--prefix", ""), keys)
        self.assertEqual([(process.poll(), path.read_text()) for process, path in rivals], [(None, "")] * 2)
        for process, _ in holders:
            process.send_signal(signal.SIGINT)
        self.await_text(rivals[0][1], "mutex/")
        self.await_text(rivals[1][1], "second")

    def test_lock_of_a_dead_holder_expires(self):
        holder, held = self.begin("holder", "lock", "--ttl", 5, "mutex")
        self.await_text(held, "mutex/")
        holder.kill()
        self.cluster.stop(self.leader(), kill=True)
        self.await_text(self.begin("waiter", "lock", "mutex")[1], "mutex/")

    def test_keys_without_a_lease_come_back_from_a_backup(self):
        client = self.cluster.clients[1]
        pairs = {b"\0": b"", b"large": b"." * (3 * 2**19 - 15), **{b"key%03d" % n: b"%d" % n * 900 for n in range(300)}}
        for key, value in pairs.items():
            self.assertNotIsInstance(client.call("Put", key=key, value=value), tuple)
        self.ctl("put", "session", "1", "--lease", self.ctl("lease", "grant", 600).split()[1])
        location = self.cluster.folder / "backups"
        self.cluster.run("backup", "create", location)
        with orrery_cluster(ORRERY) as target:
            target.clients[1].call("Put", key=b"key000", value=b"replaced")
            target.clients[1].call("Put", key=b"other", value=b"kept")
            target.run("restore", location)
            restored = target.clients[2].call("Range", key=b"\0", range_end=b"\0").kvs
        self.assertEqual({pair.key: pair.value for pair in restored}, {**pairs, b"other": b"kept"})

    def test_without_a_majority(self):
        self.ctl("put", "k", "v")
        client = self.cluster.clients[1]
        requests, responses = client.watch(metadata=[("hasleader", "true")])
        self.addCleanup(requests.put, None)
        requests.put(pb.WatchRequest(create_request={"key": b"k", "start_revision": 1}))
        self.assertTrue(next(responses).created)
        self.assertEqual(len(next(responses).events), 1)
        for store in (2, 3):
            self.cluster.stop(store, kill=True)
        self.assertEqual(page(client, "/health"), (503, '{"health":"false"}'))  # It may still believe in a leader.
        with self.assertRaises(grpc.RpcError) as ended:
            next(responses)
        self.assertEqual(ended.exception.details(), "etcdserver: no leader")
        self.assertEqual(client.call("Range", key=b"k", serializable=True).kvs[0].value, b"v")
        self.assertEqual(client.call("Range", key=b"k"), ("UNAVAILABLE", "etcdserver: request timed out"))
        self.assertEqual([page(client, path)[0] for path in ("/health", "/readyz")], [503, 503])
        for path in ("/version", "/livez", "/health?serializable=true", "/readyz?exclude=linearizable_read"):
            self.assertEqual(page(client, path)[0], 200, path)

    def test_calls_wait_for_the_first_leader_after_a_restart(self):
        self.ctl("put", "k", "v")
        client = self.cluster.clients[1]
        self.assertEqual(page(client, "/readyz?verbose"), (200, "[+]serializable_read ok\n[+]linearizable_read ok\nok\n"))
        for store in (1, 2, 3):
            self.cluster.stop(store, kill=True)
        self.cluster.start(1)
        wait_for("the member serves", PATIENCE_SECONDS,
                 lambda: not isinstance(client.call("Range", key=b"k", serializable=True), tuple))
        requests, responses = client.watch(metadata=[("hasleader", "true")])
        self.addCleanup(requests.put, None)
        requests.put(pb.WatchRequest(create_request={"key": b"k", "start_revision": 1}))
        self.assertEqual([page(client, path)[0] for path in ("/livez", "/readyz")], [200, 503])
        self.cluster.start(2)
        self.assertTrue(next(responses).created)
        self.assertEqual(next(responses).events[0].kv.value, b"v")


if __name__ == "__main__":
    unittest.main()
