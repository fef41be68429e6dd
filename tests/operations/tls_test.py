"""Mutual TLS on real processes: `orrery cert`, `dev --secure`, the rolling change, reloads, refusals and warnings."""

import base64
import contextlib
import http.client
import itertools
import json
import re
import shutil
import ssl
import struct
import subprocess
import threading
import time
import tomllib

import wire
from cluster_case import BUILD, ORRERY, ClusterCase, main
from clusters import PATIENCE_SECONDS, DevCluster, cluster_file
from common import capture, free_ports, must, start, stop
from resp import Redis

USAGE, UNKNOWN, REFUSED = 1, 4, 6


def cert(*words):
    return must([ORRERY, "cert", *words], "orrery cert")


def make_certificates(folder, stores):
    cert("ca", "--dir", folder)
    cert("user", "root", "--dir", folder)
    for store in stores:
        cert("store", "--id", store, "--dir", folder)
    return folder


def tls_context(ca, stem=None):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(ca)
    if stem:
        context.load_cert_chain(f"{stem}.pem", f"{stem}.key")
    return context


class TlsCase(ClusterCase):
    def refused(self, code, words, *command):
        done = capture([ORRERY, *command], PATIENCE_SECONDS)
        self.assertEqual(done.exit_code, code, f"{command}: {done.errors}")
        self.assertIn(words, done.errors)
        return done

    def turned_away(self, words, config, *command):
        """A client learns why it is refused. It waits for its whole timeout, which is short unless the machine is slow."""
        for timeout in (0.3, 2, 10, 60):
            done = capture([ORRERY, *command, "--config", config, "--timeout", timeout], PATIENCE_SECONDS)
            self.assertNotEqual(done.exit_code, 0, f"{command} was served")
            if words in done.errors:
                return done
        self.fail(f"{command} does not say {words!r}: {done.errors}")

    def write(self, name, text):
        """At once, for processes that read it meanwhile."""
        (self.folder / "next").write_text(text)
        return (self.folder / "next").replace(self.folder / name)


class CertCommand(TlsCase):
    def test_keys_are_private_and_openssl_accepts_the_certificates(self):
        certs = make_certificates(self.folder / "certs", [])
        cert("store", "--id", 2, "--dir", certs, "--host", "db.example", "--host", "10.0.0.2")
        self.assertEqual({path.name: path.stat().st_mode & 0o777 for path in certs.glob("*.key")},
                         {"ca.key": 0o600, "store-2.key": 0o600, "user-root.key": 0o600})
        verify = ["openssl", "verify", "-x509_strict", "-CAfile", certs / "ca.pem", "-purpose"]
        must([*verify, "sslserver", "-verify_hostname", "db.example", "-verify_ip", "10.0.0.2", certs / "store-2.pem"], "verify")
        cert("store", "--any", "--dir", certs, "--host", "*.db.example")
        must([*verify, "sslserver", "-verify_hostname", "db7.db.example", certs / "store-any.pem"], "verify")
        must([*verify, "sslclient", certs / "store-2.pem", certs / "store-any.pem", certs / "user-root.pem"], "verify")

    def test_nothing_is_overwritten_and_bad_input_writes_nothing(self):
        certs = make_certificates(self.folder / "certs", [1, 2])
        (certs / "store-2.pem").unlink()
        before = {path: path.read_bytes() for path in certs.iterdir()}
        for words in (["ca"], ["user", "root"], ["store", "--id", 1], ["store", "--id", 2]):
            self.refused(REFUSED, "is never overwritten", "cert", *words, "--dir", certs)
        for name in ("../root", "", "a b", "x" * 49):
            self.refused(USAGE, "is no user name", "cert", "user", name, "--dir", certs)
        self.refused(USAGE, "without a port", "cert", "store", "--id", 3, "--host", "db:7700", "--dir", certs)
        self.refused(USAGE, "or --any for one that serves all", "cert", "store", "--dir", certs)
        self.refused(USAGE, "excludes", "cert", "store", "--any", "--id", 3, "--dir", certs)
        self.refused(USAGE, "--days", "cert", "store", "--id", 3, "--days", 0, "--dir", certs)
        self.refused(USAGE, "`orrery cert ca` creates a CA", "cert", "user", "a", "--dir", self.folder / "none")
        self.assertEqual({path: path.read_bytes() for path in certs.iterdir()}, before)
        self.assertEqual(list(self.folder.iterdir()), [certs])


class OneFileForAll(TlsCase):
    """Each store runs in a folder of its own, as on its own machine, where `certs` has only what that machine gets."""

    SETTINGS = ("[cluster_tls]\ndirectory = 'certs'\n[tls]\ndirectory = 'certs'\nstatus = true\n"
                "optional_at = ['status', 'redis']\n[auth]\nrequired = true\n")

    def machine(self, name, files):
        certs = self.folder / name / "certs"
        certs.mkdir(parents=True)
        for source, target in files.items():
            shutil.copy(self.certs / source, certs / target)
        return certs.parent

    def get(self, store, path, stem=None, login=None, key="status_address"):
        connection = http.client.HTTPSConnection("127.0.0.1", self.cluster.port(store, key), timeout=PATIENCE_SECONDS,
                                                 context=tls_context(self.certs / "ca.pem", stem))
        with contextlib.closing(connection):
            headers = {"Authorization": "Basic " + base64.b64encode(login).decode()} if login else {}
            connection.request("GET", path, headers=headers)
            response = connection.getresponse()
            return response.status, response.read().decode(errors="replace")

    def ctl(self, *words, cwd):
        return capture([ORRERY, "ctl", *words, "-c", self.cluster.config, "--timeout", 60], PATIENCE_SECONDS, cwd=cwd)

    def test_one_file_serves_every_machine_and_admits_probes_and_passwords(self):
        self.certs = make_certificates(self.folder / "certs", [1])
        cert("store", "--any", "--dir", self.certs)
        cert("user", "alice", "--dir", self.certs)
        self.cluster = cluster = self.define(4, self.SETTINGS, options=["--share", 4])
        # Store 4 is no member of the placement driver, and its file does not list the members' ports.
        del cluster.tables[4]["roles"]
        unlisted = {store: table if store == 4 else {key: table[key] for key in ("address", "roles")}
                    for store, table in cluster.tables.items()}
        cluster.write_config()
        secret = {"ca.pem": "ca.crt", "store-any.pem": "tls.crt", "store-any.key": "tls.key"}
        own, shared = ({name: name for name in ("ca.pem", f"store-{who}.pem", f"store-{who}.key")} for who in (1, "any"))
        for store, files in ((1, own), (2, shared), (3, secret)):
            cluster.start(store, "--new", cwd=self.machine(f"db{store}", files))
        public = self.write("public.toml", cluster_file(unlisted, self.SETTINGS + "public_metrics = true\n"))
        cluster.start(4, "--new", cwd=self.machine("db4", shared), config=public)
        admin = self.machine("admin", {"ca.pem": "ca.crt", "user-root.pem": "tls.crt", "user-root.key": "tls.key"})
        for line in ("init --wait-for-all", "role create data", "role grant data read,write",
                     f"user create alice --role data --password-file {self.write('password', 'secret')}", "user sync"):
            done = self.ctl(*line.split(), cwd=admin)
            self.assertEqual(done.exit_code, 0, f"{line}: {done.errors}")
        self.assertIn("user-alice.pem", self.ctl("tso", "--user", "alice", cwd=admin).errors)
        self.assertEqual(self.ctl("role", "create", "more", cwd=self.folder / "db3").exit_code, 0)
        logs = "".join(cluster.log(store).read_text() for store in cluster.stores)
        self.assertIn("[audit] any store: create role more", logs)
        self.check_pages()
        self.check_redis()
        self.check_refused_handshakes()
        status, page = self.get(4, "/pd/api/v1/stores", self.certs / "user-root", key="pd_v2_address")
        self.assertEqual((status, json.loads(page)["count"]), (200, 4))

    def check_pages(self):
        for store in self.cluster.stores:
            self.until("it has caught up", lambda store=store: self.get(store, "/caught-up")[0] == 200)
            self.assertEqual([self.get(store, path)[0] for path in ("/health", "/ready")], [200, 200])
        listed = self.get(1, "/", self.certs / "user-alice")[1].split()
        self.assertIn("/caught-up", listed)
        for path in {*listed, "/", "/ui/cluster", "/ui/regions", "/metrics/", "/unlisted"} - {"/health", "/ready", "/caught-up"}:
            self.assertEqual([self.get(store, path)[0] for store in (1, 4)], [401, 200 if path == "/metrics" else 401], path)
        self.assertEqual([self.get(1, "/status", login=login)[0] for login in (b"alice:secret", b"alice:wrong", b"root:")],
                         [200, 401, 401])
        version, commit = re.match(r"orrery (\S+) \(commit ([^,]+),", must([ORRERY, "--version"], "orrery")).groups()
        self.assertIn(f'orrery_build_info{{version="{version}",commit="{commit}"}} 1\n', self.get(4, "/metrics")[1])

    def check_redis(self):
        port, ca = self.cluster.redis_port(3), self.certs / "ca.pem"
        with Redis(port, tls_context(ca, self.certs / "user-root")) as root:
            self.assertEqual(root("SET", "k", "v"), "OK")
            commands = {row[0]: row[1] for row in root("COMMAND")}
        self.assertGreater(len(commands), 100)
        with Redis(port, tls_context(ca)) as redis:
            for name, arity in commands.items():
                if name not in ("auth", "hello", "quit", "reset") and abs(arity) <= 10:
                    self.assertRegex(redis(name, *["k"] * (abs(arity) - 1)), "^-NOAUTH ", name)
            for words in (["AUTH", ""], ["AUTH", "default", ""], ["AUTH", "root", ""], ["AUTH", "alice", "wrong"], ["HELLO", 3]):
                self.assertRegex(redis(*words), "^-", words)
            self.assertEqual([redis("AUTH", "alice", "secret"), redis("GET", "k"), redis("RESET")], ["OK", "v", "RESET"])
            self.assertRegex(redis("GET", "k"), "^-NOAUTH ")

    def check_refused_handshakes(self):
        stranger = make_certificates(self.folder / "stranger", []) / "user-root"
        attempts = [(key, None, "CERTIFICATE_REQUIRED") for key in ("address", "tikv_address", "pd_v2_address")]
        for key, stem, alert in attempts + [(key, stranger, "UNKNOWN_CA") for key in ("status_address", "redis_address")]:
            with wire.Peer(self.cluster.port(2, key)) as peer, self.assertRaisesRegex(ssl.SSLError, alert, msg=key):
                peer.socket.settimeout(PATIENCE_SECONDS)
                peer.socket = tls_context(self.certs / "ca.pem", stem).wrap_socket(peer.socket)
                peer.socket.recv(1)


class SecureDev(TlsCase):
    def test_only_clients_with_a_certificate_reach_the_data(self):
        with DevCluster(self.folder / "dev", orrery=ORRERY, more=["--secure"], tikv=True, redis=True) as dev:
            text = dev.config.read_text()
            cluster, certs = tomllib.loads(text), dev.folder / "certs"
            redis = dev.wait_line(r"^  (redis-cli .*)", 1, "it does not say how to connect").group(1).split()
            self.assertEqual(must([*redis, "set", "card", "guarded-value"], "redis-cli"), "OK\n")
            self.check_clients_with_certificates(dev, cluster, certs)
            self.check_native_client_without(self.write("addresses.toml", text.split("[cluster_tls]")[0]))
            for key in ("address", "redis_address", "tikv_address", "pd_address", "pd_raw_address", "pd_v2_address"):
                for store in cluster["store"]:
                    self.check_needs_certificate(int(store[key].split(":")[1]), certs)
            self.assertNotIn("guarded-value", capture(["redis-cli", "-p", dev.redis_port(1), "get", "card"], 60).output)
            self.assertEqual(must([*redis, "get", "card"], "redis-cli"), "guarded-value\n")
            self.assertEqual(must([ORRERY, "kv", "get", "a", "-c", dev.config, "--timeout", 60], "kv get").strip(), "kept")
            self.assertEqual([line for line in dev.lines if " ended " in line], [])

    def check_clients_with_certificates(self, dev, cluster, certs):
        cert("user", "alice", "--dir", certs)
        for line in ("role create data", "role grant data read,write", "user create alice --role data"):
            dev.ctl(*line.split())
        for words in (["kv", "put", "a", "kept", "--user", "alice"], ["bench", "mixed", "--seconds", 1, "--warmup", 0],
                      ["workload", "run", "bank", "--seconds", 1], ["workload", "run", "bank", "--seconds", 1, "--grpc"]):
            must([ORRERY, *words, "--config", dev.config, "--timeout", 60], str(words), 2 * PATIENCE_SECONDS)
        library = [BUILD / "orrery_tls_client", cluster["cluster_id"], cluster["store"][0]["address"]]
        files = [certs / "ca.pem", certs / "user-alice.pem", certs / "user-alice.key"]
        self.assertEqual(must([*library, 60, *files], "Orrery::client"), "linked\nlibrary=linked\n")
        self.assertIn("needs all three files", capture([*library, 60, "", *files[1:]]).errors)
        self.until("the library tells why", lambda: "TLS is required" in capture([*library, 1, "", "", ""]).errors)

    def check_native_client_without(self, config):
        for line in ("kv get a", "kv scan", "kv put a b", "kv delete-range --all", "ctl gc set", "ctl keyspace create x",
                     "ctl hot limit card 1 --kind redis", "ctl store drain --store 3", "ctl member remove --store 3"):
            self.turned_away("TLS is required; configure a certificate", config, *line.split())
        script = self.write("script", 'begin\nget "redis/00/card\\x00"\ndel "redis/00/card\\x00"\ncommit\n')
        with script.open() as given:
            shell = capture([ORRERY, "kv", "shell", "--config", config, "--timeout", 0.3], PATIENCE_SECONDS, stdin=given)
        self.assertNotEqual(shell.exit_code, 0)
        self.assertNotIn("guarded-value", shell.output)

    def check_needs_certificate(self, port, certs):
        with wire.Peer(port) as peer, self.assertRaisesRegex(ssl.SSLError, "CERTIFICATE_REQUIRED"):
            peer.socket.settimeout(PATIENCE_SECONDS)
            peer.socket = tls_context(certs / "ca.pem").wrap_socket(peer.socket)
            peer.socket.recv(1)

    def test_an_open_cluster_is_not_passed_off_as_secure(self):
        self.write("cluster.toml", f'cluster_id = 7\n[[store]]\nid = 1\naddress = "127.0.0.1:{free_ports(1)}"\n')
        self.refused(USAGE, "leaves ports open without credentials", "dev", "--secure", "--dir", self.folder)


class Rolling(TlsCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.define()
        self.plain = self.cluster.config.read_text()
        self.certs = make_certificates(self.folder / "certs", [1, 2, 3, 4])
        self.acknowledged, self.failures = [], []

    def set_mode(self, mode):
        self.write("cluster.toml", f'{self.plain}[cluster_tls]\nmode = "{mode}"\ndirectory = "{self.certs}"\n')

    @contextlib.contextmanager
    def writing(self):
        done = threading.Event()

        def write(name):
            for key in (f"{name}{number}" for number in itertools.takewhile(lambda _: not done.is_set(), itertools.count())):
                put = capture([ORRERY, "kv", "put", key, key, "-c", self.cluster.config, "--timeout", PATIENCE_SECONDS])
                if put.exit_code == 0:
                    self.acknowledged.append(key)
                elif put.exit_code != UNKNOWN:
                    self.failures.append(put.errors)
                done.wait(0.05)
        writers = [threading.Thread(target=write, args=(name,)) for name in "ab"]
        for writer in writers:
            writer.start()
        try:
            yield
        finally:
            done.set()
            for writer in writers:
                writer.join()

    def restart(self, store):
        self.cluster.stop(store, kill=False)
        self.cluster.start(store, "--share", "3")
        self.cluster.await_serving(store)
        wanted = len(self.acknowledged) + 4
        self.until("writes go on", lambda: len(self.acknowledged) >= wanted or self.failures)

    def test_a_cluster_turns_tls_on_under_writes_and_loses_none(self):
        self.cluster.found("--share", 3)
        with self.writing():
            for mode in ("accept", "dial", "require"):
                self.set_mode(mode)
                for store in self.cluster.stores:
                    self.restart(store)
        self.assertEqual(self.failures, [])
        stored = {pair["key"]: pair["value"] for pair in map(json.loads, self.orrery("kv", "scan", "-o", "json").splitlines())}
        self.assertEqual([key for key in self.acknowledged if stored.get(key) != key], [])
        for store in self.cluster.stores:
            log = self.cluster.log(store).read_text()
            self.assertRegex(log, r"connected (from|to) node \d .* with TLS")
            self.assertNotIn("refused the connection", log)
            self.assertNotIn("[security]", log)
        outdated = self.write("plain.toml", self.plain)
        self.assertEqual(self.turned_away("TLS is required", outdated, "kv", "scan").exit_code, REFUSED)

    def test_a_store_joins_and_its_duplicate_is_noticed(self):
        self.set_mode("require")
        self.cluster.found("--share", 3)
        port = free_ports(4)

        def fourth(offset):
            return ["--new", "--address", f"127.0.0.1:{port + offset}", "--tikv-address", f"127.0.0.1:{port + offset + 1}",
                    "--data-dir", str(self.folder / f"joined-{offset}"), "--share", "3"]
        self.cluster.start(4, *fourth(0))
        self.until("it registers", lambda: f"127.0.0.1:{port}" in self.orrery("ctl", "store", "list"))
        self.refused(REFUSED, f"127.0.0.1:{port}", "store", "--config", self.cluster.config, "--id", 4, *fourth(2))
        self.cluster.check_running()

    def test_a_new_ca_takes_over_without_a_restart(self):
        self.set_mode("require")
        self.cluster.found("--share", 3)
        self.orrery("kv", "put", "k", "v")
        old = shutil.copytree(self.certs, self.folder / "old")
        new = make_certificates(self.folder / "new", self.cluster.stores)
        for path in [*new.glob("*-*"), new / "ca.pem"]:
            shutil.copy(path, self.certs)
        shutil.copy(new / "ca.pem", old)  # The outdated client trusts the stores; they no longer trust it.
        for store in self.cluster.stores:
            self.until(f"store {store} reloads", lambda store=store: self.admits(store, new))
        self.assertEqual(self.orrery("kv", "get", "k").strip(), "v")
        outdated = self.write("outdated.toml", f'{self.plain}[cluster_tls]\ndirectory = "{old}"\n')
        self.turned_away("user-root.pem: it is not signed by a CA that the other side trusts", outdated, "kv", "get", "k")
        self.cluster.stop(1, kill=True)  # Stores that never restarted accept its new certificate, and it accepts theirs.
        self.cluster.start(1, "--share", "3")
        self.cluster.await_serving(1)

    def admits(self, store, certs):
        with wire.Peer(self.cluster.port(store)) as peer, contextlib.suppress(OSError):
            peer.socket = tls_context(certs / "ca.pem", certs / "user-root").wrap_socket(peer.socket)
            return peer.greet().read_hello() == (wire.VERSION, 7, store)
        return False


class OneStore(TlsCase):
    def setUp(self):
        super().setUp()
        self.port = free_ports(2)
        self.certs = make_certificates(self.folder / "certs", [1, 2])
        self.plain = (f'cluster_id = 7\n[[store]]\nid = 1\naddress = "127.0.0.1:{self.port}"\nroles = ["store", "pd"]\n'
                      f'data_dir = "{self.folder}/data"\nlabels = {{ host = "here" }}\n')
        self.config = self.write("cluster.toml", f'{self.plain}[cluster_tls]\ndirectory = "{self.certs}"\n')
        self.log = self.folder / "log"

    def launch(self, *words):
        with self.log.open("w") as log:
            process = start([ORRERY, *words], stdout=log, stderr=subprocess.STDOUT)
        self.addCleanup(stop, process)
        return process

    def serve(self, config):
        """By `orrery host`, which would restart a store that crashes, and say so."""
        self.launch("host", "--name", "here", "--new", "--config", config)
        must([ORRERY, "ctl", "init", "--config", config, "--timeout", PATIENCE_SECONDS], "ctl init")

    def check_unharmed(self, config):
        must([ORRERY, "kv", "put", "k", "v", "--config", config, "--timeout", PATIENCE_SECONDS], "kv put")
        self.assertNotIn("store 1 ended", self.log.read_text())

    def presenting(self, stem, key=None):
        return self.write("other.toml", f'{self.plain}[cluster_tls]\nca = "{self.certs}/ca.pem"\n'
                                        f'certificate = "{stem}.pem"\nkey = "{key or stem}.key"\n')

    def issue_by_openssl(self, name, extensions, begin="20200101000000Z", end="20990101000000Z"):
        self.write("index", "")
        self.write("ca.cnf", "[ca]\ndefault_ca = own\n[own]\ndatabase = index\nnew_certs_dir = .\nrand_serial = yes\n"
                             "default_md = sha256\npolicy = any\ncopy_extensions = copy\n[any]\ncommonName = supplied\n")
        must(["openssl", "req", "-newkey", "ed25519", "-nodes", "-subj", f"/CN={name}", "-keyout", f"{name}.key",
              "-out", "request", *(word for extension in extensions for word in ("-addext", extension))],
             "openssl req", cwd=self.folder)
        must(["openssl", "ca", "-batch", "-config", "ca.cnf", "-cert", self.certs / "ca.pem", "-keyfile", self.certs / "ca.key",
              "-startdate", begin, "-enddate", end, "-in", "request", "-out", f"{name}.pem"], "openssl ca", cwd=self.folder)
        return self.folder / name

    def connect(self, stem, **hello):
        peer = wire.Peer(self.port)
        peer.socket.settimeout(PATIENCE_SECONDS)
        peer.socket = tls_context(self.certs / "ca.pem", stem).wrap_socket(peer.socket)
        return peer.greet(**hello)

    def test_bad_files_are_named_before_anything_starts(self):
        own, uri = self.certs / "store-1", ["subjectAltName=URI:orrery://store/1"]
        (self.folder / "folder.key").mkdir()
        anybody = [(self.issue_by_openssl("old", uri, end="20210101000000Z"), None, "old.pem: the certificate has expired"),
                   (self.issue_by_openssl("early", uri, begin="20980101000000Z"), None, "early.pem: the certificate is not yet"),
                   (self.issue_by_openssl("web", ["subjectAltName=DNS:db"]), None, "names no store and no user"),
                   (own, self.certs / "store-2", "store-2.key: the key does not match the certificate"),
                   (own, self.folder / "absent", "absent.key: cannot be read: No such file"),
                   (own, self.folder / "folder", "folder.key: ")]
        stores = [(make_certificates(self.folder / "foreign", [1]) / "store-1", None, "is not signed by a valid CA"),
                  (self.issue_by_openssl("half", [*uri, "extendedKeyUsage=serverAuth"]), None, "serverAuth and clientAuth"),
                  (self.certs / "user-root", None, "is that of user root, not of store 1"),
                  (self.certs / "store-2", None, "is that of store 2, not of store 1")]
        for stem, key, words in anybody + stores:
            self.refused(USAGE, words, "store", "--id", 1, "--new", "--config", self.presenting(stem, key))
        self.assertFalse((self.folder / "data").exists())
        for stem, key, words in anybody:
            self.refused(USAGE, words, "kv", "get", "k", "--config", self.presenting(stem, key))
        self.refused(USAGE, "user-bob.pem: cannot be read", "kv", "get", "k", "--user", "bob", "--config", self.config)
        self.refused(USAGE, "--user needs cluster_tls.directory", "kv", "get", "k", "--user", "bob", "-c", self.presenting(own))

    def test_a_certificate_permits_only_what_its_holder_may_do(self):
        redis = f'redis_address = "127.0.0.1:{self.port + 1}"\n[cluster_tls]'
        self.serve(self.write("redis.toml", self.config.read_text().replace("[cluster_tls]", redis)))
        user, store = self.certs / "user-root", self.certs / "store-2"
        for stem, words in ((user, "is that of user root, not of store 3"), (store, "is that of store 2, not of store 3"),
                            (self.issue_by_openssl("web", ["subjectAltName=DNS:db"]), "names no store and no user")):
            with self.connect(stem, node=3) as peer:
                self.assertIn(f"Refused: the certificate presented {words}", peer.socket.makefile().read())
        between_stores = (64, 65, 66, 128, 129, 130, 163, 164, 166, 167, 192, 196, 197)  # api/methods.h
        with self.connect(user) as as_user, self.connect(store, node=2) as as_store:
            as_user.read_hello()
            as_store.read_hello()
            for method in between_stores:
                self.assertIn(b"needs a store's certificate, not that of user root", self.call(as_user, method), method)
            self.assertNotIn(b"certificate", self.call(as_store, 64))
            as_user.send(wire.frame(wire.RAFT, b"append"))
            self.assertTrue(as_user.closed_within(PATIENCE_SECONDS))
        self.check_unharmed(self.presenting(self.issue_by_openssl("carol", ["subjectAltName=URI:orrery://user/carol"])))

    @staticmethod
    def call(peer, method):
        peer.send(wire.frame(wire.RPC, struct.pack("<BBQQHQ", 1, 1, 1, method, method, 10**11)))
        return peer.read_frame()

    def test_noise_and_strangers_end_only_their_own_connections(self):
        self.serve(self.config)
        for data in (b"\x16", b"\x16\x03\x01\x00", b"\x16\x03\x01\xff\xff" + bytes(99), b"\x16" + b"\xff" * 100_000,
                     b"\x16\x03\x01\x00\x04\x01\xff\xff\xff", b"GET / HTTP/1.1\r\n\r\n", wire.hello(node=2), b""):
            with wire.Peer(self.port) as peer:
                peer.send(data)
                with contextlib.suppress(OSError):
                    peer.socket.shutdown(1)
                self.assertTrue(peer.closed_within(PATIENCE_SECONDS), data[:9])
        foreign = make_certificates(self.folder / "foreign", [])
        stranger = self.presenting(foreign / "user-root")
        done = self.turned_away("not signed by a CA that the other side trusts", stranger, "kv", "scan")
        self.assertEqual(done.exit_code, REFUSED)
        distrustful = self.write("other.toml", f'{self.plain}[cluster_tls]\ndirectory = "{foreign}"\n')
        self.turned_away(f"its certificate fails the check against {foreign}/ca.pem", distrustful, "kv", "scan")
        elsewhere = self.write("other.toml", self.config.read_text().replace("cluster_id = 7", "cluster_id = 8"))
        self.turned_away("another cluster: it is node 1 of cluster 7", elsewhere, "kv", "scan")
        self.check_unharmed(self.config)

    def test_a_certificate_warns_before_it_expires(self):
        certs = make_certificates(self.folder / "expiring", [])
        first, last = (time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() + days * 86400)) for days in (-355, 10))
        (certs / "index").touch()
        (certs / "old.cnf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\nserial=serial\nnew_certs_dir=.\n"
                                       "default_md=default\npolicy=any\n[any]\ncommonName=supplied\n")
        for line in ("req -new -newkey ed25519 -nodes -keyout old.key -subj /CN=old -out request",
                     "ca -config old.cnf -batch -notext -create_serial -selfsign -keyfile old.key -in request -out old.pem "
                     f"-startdate {first} -enddate {last}"):
            must(["openssl", *line.split()], "openssl", cwd=certs)
        cert("store", "--id", 1, "--dir", certs)
        with (certs / "ca.pem").open("a") as trusted:
            trusted.write((certs / "old.pem").read_text())
        cluster = self.define(1, f'[cluster_tls]\ndirectory = "{certs}"\n', self.folder / "warned").found()
        self.assertEqual(re.findall(r"a certificate in \S+/(\S+) expires at", cluster.log(1).read_text()), ["ca.pem"])
        series = re.findall(r'^orrery_certificate_expiry_timestamp_seconds{file=".*/(.*)"} (\d+)',
                            cluster.page(1, "/metrics").decode(), re.MULTILINE)
        days = {name: round((int(at) - time.time()) / 86400) for name, at in series}
        self.assertEqual(days, {"ca.pem": 10, "store-1.pem": 730})

    def test_a_client_with_tls_is_told_that_the_store_has_none(self):
        plain = self.write("plain.toml", self.plain)
        self.serve(plain)
        self.assertEqual(self.turned_away("it does not speak TLS", self.config, "kv", "scan").exit_code, REFUSED)
        self.check_unharmed(plain)

    def test_every_start_names_the_open_ports(self):
        status = f"0.0.0.0:{self.port + 1}"
        for mode, keys in (("dial", ["address", "status_address"]), ("require", ["status_address"])):
            config = self.write("open.toml", f'{self.config.read_text()}mode = "{mode}"\n')
            store = self.launch("store", "--id", 1, "--new", "--config", config, "--listen-address", f"0.0.0.0:{self.port}",
                                "--status-address", status)
            self.until("it serves", lambda: "store 1 serves" in self.log.read_text())
            self.assertEqual(re.findall(r"\[security\] (\w+) 0.0.0.0:\d+ is open beyond loopback", self.log.read_text()), keys)
            stop(store)
        self.launch("redis", "--dir", self.folder / "redis", "--address", "0.0.0.0", "--port", self.port)
        self.until("it warns", lambda: f"--address 0.0.0.0:{self.port} is open beyond loopback" in self.log.read_text())


if __name__ == "__main__":
    main(overlap=True)
