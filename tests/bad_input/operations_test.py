"""What operators rely on: readiness, stores that join, log rotation, permissions."""
import contextlib
import http.client
import json
import os
import signal
import socket
import ssl
import subprocess

import harness
import http2
import resp
from harness import REFUSED, UNAVAILABLE, Cluster, cluster_file, free_ports

KEYS = ["address", "status_address", "tikv_address", "redis_address", "pd_address"]


def page(port, path):
    """Status and body; 0 if nobody answers."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=harness.PATIENCE_SECONDS)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()
    except OSError:
        return 0, ""
    finally:
        connection.close()


class Operations(Cluster):
    def setUp(self):
        super().setUp()
        self.first = free_ports(5 * len(KEYS))[0]

    def port(self, store, key):
        return self.first + (store - 1) * len(KEYS) + KEYS.index(key)

    def address(self, store, key="address"):
        return f"127.0.0.1:{self.port(store, key)}"

    def configure(self, *stores, more=""):
        """Each store is (roles, the keys of its addresses)."""
        tables = {i: {"data_dir": self.cluster.data(i), "roles": roles, **{key: self.address(i, key) for key in keys}}
                  for i, (roles, keys) in enumerate(stores, 1)}
        self.write("c.toml", cluster_file(tables, more))

    def init(self, *stores):
        for i in stores:
            self.start(i, "--new")
        self.ok("ctl", "init", "-c", self.config)

    def ctl(self, *words):
        return json.loads(self.ok("ctl", *words, "-c", self.config, "-o", "json"))

    def await_ready(self, store, status=200):
        self.await_true(lambda: page(self.port(store, "status_address"), "/ready")[0] == status, f"{store}: not {status}")

    def join(self, i, *words):
        """Returns the port at which it serves TiKV's clients."""
        self.start(i, "--address", self.address(i), "--data-dir", self.path(f"store-{i}"), "--status-address",
                   self.address(i, "status_address"), *words)
        self.await_ready(i)
        return int(json.loads(page(self.port(i, "status_address"), "/status")[1])["tikv_address"].split(":")[1])

    def assert_redis_serves(self, store):
        self.assertEqual(resp.ask(self.port(store, "redis_address"), ["SET k v"]), ["OK"])

    def test_init_succeeds_once_the_cluster_serves(self):
        self.configure((["pd"], KEYS[:2]), (["store"], KEYS[:4]))
        self.start(1, "--new")
        self.await_ready(1, 503)
        self.ok("ctl", "init", "--no-wait", "-c", self.config)
        self.ok("ctl", "init", "-c", self.config)  # Released scripts start their stores only now.
        self.refused_after_timeout(UNAVAILABLE, ["does not serve yet", "store 2"], "ctl", "init", "--wait-for-all", "-c",
                                   self.config, first=2)
        self.init(2)
        self.assertEqual([row["store"] for row in self.ctl("store", "list")], [2])
        self.assertEqual([(row["leader"], row["has_majority"]) for row in self.ctl("region", "list")], 2 * [(2, True)])
        self.assert_redis_serves(2)
        self.await_ready(1)
        self.await_ready(2)

    def test_a_dead_store_is_shown_and_keeps_its_address(self):
        self.configure((["pd"], KEYS[:1]), (["store"], KEYS[:1]))
        self.init(1, 2)
        self.kill(2)
        self.refused(REFUSED, ["address of store 2", "--id 2 --new"], "store", "-c", self.config, "--id", 3, "--new",
                     "--address", self.address(2), "--data-dir", self.path("store-3"))
        self.assertEqual([row["has_majority"] for row in self.ctl("region", "list")], [False, False])
        self.assertIn("NO MAJORITY", self.ok("ctl", "region", "list", "-c", self.config))

    def test_every_store_serves_tikv_clients(self):
        self.configure((["store", "pd"], KEYS), (["store"], KEYS[:2]))
        self.init(1, 2)
        with socket.create_server(("127.0.0.1", self.port(3, "tikv_address"))):
            chosen = self.join(3, "--new")
        self.kill(3)
        self.assertEqual(self.join(3), chosen)
        self.join(4, "--new", "--tikv-address", self.address(5), "--redis-address", self.address(4, "redis_address"))
        self.assert_redis_serves(4)
        ports = [self.port(1, "tikv_address"), self.port(2, "tikv_address"), chosen, self.port(5, "address")]
        published = json.loads(page(self.port(1, "pd_address"), "/pd/api/v1/stores")[1])["stores"]
        self.assertEqual([row["store"]["address"] for row in published], [f"127.0.0.1:{port}" for port in ports])
        for port in ports:
            self.assertTrue(http2.is_served(port), port)

    def test_a_chosen_address_speaks_tls(self):
        harness.make_certificates(self.dir)
        self.configure((["store", "pd"], KEYS),
                       more=f'[tls]\ncertificate = "{self.dir}/certificate.pem"\nkey = "{self.dir}/key.pem"\n')
        self.init(1)
        context = ssl.create_default_context(cafile=self.path("ca.pem"))
        plain = socket.create_connection(("127.0.0.1", self.join(2, "--new")), harness.PATIENCE_SECONDS)
        with context.wrap_socket(plain, server_hostname="localhost") as client:
            self.assertTrue(client.getpeercert())

    def test_sighup_reopens_the_log(self):
        self.configure((["store"], KEYS[:2]))
        log = self.path("store.log")
        self.start(1, "--new", "--log-file", log)
        self.init()
        for _ in range(2):
            os.rename(log, log + ".1")
            self.children[1].send_signal(signal.SIGHUP)
            self.await_true(lambda: os.path.exists(log), "the log is not reopened")
        self.assertEqual(self.kill(1, signal.SIGTERM), 0)
        with open(log) as lines:
            self.assertIn("stopping", lines.read())

    def test_only_new_directories_become_private(self):
        self.configure((["store"], KEYS[:1]), (["store"], KEYS[:1]))
        os.mkdir(self.path("store-2"))
        os.chmod(self.path("store-2"), 0o750)
        self.init(1, 2)
        self.assertEqual([os.stat(self.path(name)).st_mode & 0o777 for name in ("store-1", "store-2")], [0o700, 0o750])
        for store in (1, 2):
            self.assert_contents_private(f"store-{store}")

    def assert_contents_private(self, name):
        paths = [os.path.join(root, each) for root, folders, files in os.walk(self.path(name)) for each in folders + files]
        self.assertTrue(any(path.endswith(".log") for path in paths))
        for path in paths:
            with contextlib.suppress(FileNotFoundError):  # A running store removes files.
                self.assertEqual(os.stat(path).st_mode & 0o077, 0, path)

    def test_standalone_redis_is_ready(self):
        self.spawn("redis", "--dir", self.path("r"), "--port", self.port(1, "redis_address"), "--status-address",
                   self.address(1, "status_address"), stderr=subprocess.DEVNULL)
        self.await_ready(1)
        self.assert_redis_serves(1)
        status, metrics = page(self.port(1, "status_address"), "/metrics")
        self.assertEqual(status, 200)
        for series in ('orrery_request_seconds_count{method="set",protocol="redis"} 1\n', "\norrery_resident_memory_bytes ",
                       "\norrery_redis_sweep_removed_rows_total 0\n"):
            self.assertIn(series, metrics)
        self.assert_contents_private("r")


if __name__ == "__main__":
    harness.main(__name__, overlap=True)
