"""Users and roles on real processes. Walks every Redis command and HTTP page with no, wrong and right credentials; the
native and gRPC methods are walked in tests/cluster/access_test.cc."""

import base64
import http.client
import json
import re
import ssl
import tomllib

from cluster_case import ORRERY, ClusterCase, main
from clusters import PATIENCE_SECONDS, DevCluster
from common import capture, must
from resp import Redis

USAGE, ABSENT, UNAVAILABLE, REFUSED = 1, 2, 3, 6
PASSWORD = "correct horse"
TRIED = "tried-as-a-password"
AUTH = "[auth]\nrequired = true\n"

NEEDS_NO_LOGIN = {"auth", "hello", "quit", "reset"}
NEEDS_NO_GRANT = {"client", "command", "config", "discard", "echo", "exec", "info", "multi", "ping", "punsubscribe", "select",
                  "time", "unsubscribe", "unwatch", "asking", "cluster", "latency", "readonly", "readwrite", "role", "sentinel",
                  "script", "acl", "function", "sunsubscribe", "wait",
                  "bgsave", "lastsave"}  # A cluster serves these two to nobody.
NEEDS_DATABASE = {"dbsize", "flushall", "flushdb", "keys", "monitor", "randomkey", "scan", "slowlog"}
# Where a key in every position is not enough to get to the data.
ARGUMENTS = {
    "blmpop": "0.01 1 app:k LEFT", "bzmpop": "0.01 1 app:k MIN", "lmpop": "1 app:k LEFT", "zmpop": "1 app:k MIN",
    "sintercard": "1 app:k", "zintercard": "1 app:k", "zdiff": "1 app:k", "zinter": "1 app:k", "zunion": "1 app:k",
    "xreadgroup": "GROUP g c STREAMS app:k 0", "xgroup": "DESTROY app:k g", "xinfo": "GROUPS app:k",
    "eval": "return 1 app:k", "eval_ro": "return 1 app:k", "evalsha": "0 1 app:k", "evalsha_ro": "0 1 app:k",
    "fcall": "f 1 app:k", "fcall_ro": "f 1 app:k", "object": "ENCODING app:k", "wait": "0 1",
    "xread": "STREAMS app:k 0", "memory": "USAGE app:k", "pubsub": "NUMSUB app:k", "scan": "0"}


def status_of(connection, path, headers=None):
    try:
        connection.request("GET", path, headers=headers or {})
        return connection.getresponse().status
    finally:
        connection.close()


class AccessCase(ClusterCase):
    def run_orrery(self, line, *more, **options):
        return capture([ORRERY, *line.split(), *more, "--config", self.config, "--timeout", 60], PATIENCE_SECONDS, **options)

    def ok(self, line, *more):
        done = self.run_orrery(line, *more)
        self.assertEqual(done.exit_code, 0, f"{line}: {done.errors}")
        return done

    def refused(self, code, words, line, *more):
        done = self.run_orrery(line, *more)
        self.assertEqual((done.exit_code, words in done.errors), (code, True), f"{line}: {done.errors}")

    def add_user(self, name, *grants):
        """With a role of the same name, a certificate and a password."""
        password = self.folder / "password"
        password.write_text(PASSWORD + "\n")
        must([ORRERY, "cert", "user", name, "--dir", self.certs], "orrery cert")
        self.ok(f"ctl role create {name}")
        for grant in grants:
            self.ok(f"ctl role grant {name} {grant}")
        return self.ok(f"ctl user create {name} --role {name} --password-file", password)


class SecureDev(AccessCase):
    def context(self, user):
        context = ssl.create_default_context(cafile=self.certs / "ca.pem")
        context.check_hostname = False
        context.load_cert_chain(self.certs / f"user-{user}.pem", self.certs / f"user-{user}.key")
        return context

    def test_a_backup_needs_an_administrator_and_carries_the_users(self):
        backups = self.folder / "backups"
        with DevCluster(self.folder / "old", orrery=ORRERY, more=["--secure"], redis=True) as dev:
            self.config, self.certs = dev.config, dev.folder / "certs"
            self.ok("ctl keyspace create tenant")
            self.add_user("app", "read,write --prefix app/", "read --keyspace tenant")
            self.ok("kv put app/a 1 --user app")
            self.refused(REFUSED, "not a cluster administrator", "backup create --user app", backups)
            self.ok("backup create", backups)
            users = [self.ok(f"ctl {noun} list").output for noun in ("user", "role")]
        with DevCluster(self.folder / "new", orrery=ORRERY, more=["--secure"], redis=True) as dev:
            self.config, self.certs = dev.config, dev.folder / "certs"
            must([ORRERY, "cert", "user", "app", "--dir", self.certs], "orrery cert")
            self.ok("restore", backups)
            self.assertEqual(self.ok("kv get app/a --user app").output, "1\n")
            self.assertEqual([self.ok(f"ctl {noun} list").output for noun in ("user", "role")], users)
            for option in ("--prefix", "--prefix-base64"):
                self.refused(USAGE, "the value is empty", "ctl role grant app read", option, "")
            self.refused(REFUSED, "access denied", "kv get other --user app")
            with Redis(dev.redis_port(1), self.context("root")) as redis:
                self.assertEqual(redis("AUTH", "app", PASSWORD), "OK")

    def test_certificates_are_users_on_every_port(self):
        with DevCluster(self.folder / "dev", orrery=ORRERY, more=["--secure"], tikv=True, redis=True) as dev:
            self.config, self.certs = dev.config, dev.folder / "certs"
            self.assertIn("on all stores", self.add_user("app", "read,write --prefix app/", "read --prefix public/").output)
            must([ORRERY, "cert", "user", "stranger", "--dir", self.certs], "orrery cert")
            self.check_default_has_no_certificate(dev.redis_port(1))
            self.check_native()
            self.check_grpc()
            self.check_pd_pages(int(tomllib.loads(dev.config.read_text())["store"][0]["pd_address"].split(":")[1]))
            with Redis(dev.redis_port(1), self.context("app")) as app:
                self.assertEqual(app("SET", "app/large", "x" * 100_000), "OK")
                self.assertRegex(app("GET", "secret"), '^-NOPERM access denied: user app has no grant on "secret"')
                self.ok("ctl user delete app")
                self.assertEqual(app("GET", "app/large"), "-NOPERM access denied: there is no user app")
            self.refused(REFUSED, "there is no user app", "kv get app/a --user app")
            self.check_bad_input()
            self.check_revocation_list(dev.redis_port(1))
            self.assertEqual([line for line in dev.lines if " ended " in line], [])

    def openssl(self, line):
        must(["openssl", *line.split()], "openssl", cwd=self.certs)

    def check_default_has_no_certificate(self, redis_port):
        self.assertIn("Redis password", capture([ORRERY, "cert", "user", "default", "--dir", self.certs]).errors)
        (self.certs / "names").write_text("subjectAltName=URI:orrery://user/default")
        self.openssl("req -new -newkey ed25519 -nodes -keyout user-default.key -subj /CN=default -out request")
        self.openssl("x509 -req -in request -CA ca.pem -CAkey ca.key -extfile names -out user-default.pem")
        with Redis(redis_port, self.context("default")) as redis:
            self.assertRegex(redis("GET", "k"), "^-NOPERM .*only the Redis password")

    def check_revocation_list(self, redis_port):
        def is_served(redis):
            try:
                return redis("PING") == "PONG"
            except (OSError, EOFError):
                return False

        self.add_user("left", "read,write")
        with Redis(redis_port, self.context("left")) as left, Redis(redis_port, self.context("root")) as root:
            self.assertTrue(is_served(left))
            (self.certs / "index").touch()
            (self.certs / "ca.cnf").write_text("[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n"
                                               "default_crl_days=1\ncertificate=ca.pem\nprivate_key=ca.key\n")
            self.openssl("ca -config ca.cnf -revoke user-left.pem")
            self.openssl("ca -config ca.cnf -gencrl -out list")
            (self.certs / "next").write_text((self.certs / "ca.pem").read_text() + (self.certs / "list").read_text())
            (self.certs / "next").replace(self.certs / "ca.pem")
            self.until("the established connection ends", lambda: not is_served(left))
            self.assertTrue(is_served(root))
        with Redis(redis_port, self.context("left")) as left:
            self.assertFalse(is_served(left))
        done = capture([ORRERY, "kv", "get", "secret", "--user", "left", "--config", self.config, "--timeout", 5],
                       PATIENCE_SECONDS)
        self.assertEqual((done.exit_code, "has been revoked" in done.errors), (REFUSED, True), done.errors)
        self.assertEqual(self.ok("kv get secret").output.strip(), "2")

    def check_native(self):
        for line in ("kv put public/a 1", "kv put secret 2", "kv put app/a 3 --user app"):
            self.ok(line)
        self.assertEqual(self.ok("kv get public/a --user app").output.strip(), "1")
        self.assertIn("app/a", self.ok("kv scan --prefix app/ --user app").output)
        self.refused(REFUSED, 'user app lacks read on "secret"', "kv get secret --user app")
        self.refused(REFUSED, 'user app lacks write on "public/a"', "kv put public/a 0 --user app")
        self.refused(REFUSED, "user app lacks read on all keys", "kv scan --user app")
        self.refused(REFUSED, "user app lacks write on all keys", "kv delete-range --all --user app")
        self.refused(REFUSED, "there is no user stranger", "kv get app/a --user stranger")
        for line in ("bench put --seconds 0.2 --clients 1", "workload run bank --seconds 0.2 --clients 1"):
            self.refused(REFUSED, "access denied", line, "--user", "app")
        (self.folder / "commands").write_text("get secret\n")
        with (self.folder / "commands").open() as commands:
            self.assertEqual(self.run_orrery("kv shell --user app", stdin=commands).exit_code, REFUSED)
        self.assertRegex(self.run_orrery("kv get secret --user app").errors, "^orrery: access denied: user app")
        self.assertEqual(self.run_orrery("kv load", "access denied: x").exit_code, USAGE)
        for line in ("ctl keyspace create x", "ctl user list", "ctl role grant app admin", "ctl store drain --store 3"):
            self.refused(REFUSED, "user app is not a cluster administrator", line, "--user", "app")
        self.assertEqual([self.ok(f"kv get {key}").output.strip() for key in ("public/a", "secret")], ["1", "2"])
        self.add_user("ops", "admin --keyspace *")
        self.assertEqual(json.loads(self.ok("ctl user list -o json --user ops").output)[0],
                         {"user": "app", "password": True, "roles": ["app"]})

    def check_grpc(self):
        self.add_user("banker", "read,write --mode txn")
        self.ok("workload run bank --seconds 1 --grpc --user banker")
        done = self.run_orrery("workload run bank --seconds 1 --grpc --user app")
        self.assertNotEqual(done.exit_code, 0)
        self.assertIn("access denied: user app lacks", done.output + done.errors)

    def check_pd_pages(self, port):
        def status(user, page, root="/pd/api/v1/"):
            connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=60, context=self.context(user))
            return status_of(connection, root + page)

        self.assertEqual(status("stranger", "ping"), 200)
        for page in ("version", "status", "members", "health", "min-resolved-ts", "stores", "regions"):
            self.assertEqual((status("stranger", page), status("app", page)), (403, 200), page)
        self.assertEqual([status(user, "version", "/") for user in ("stranger", "app")], [403, 200])
        self.until("etcd's page says that the member is healthy", lambda: status("stranger", "health", "/") == 200)

    def check_bad_input(self):
        before = self.ok("ctl role list").output + self.ok("ctl user list").output
        (self.folder / "empty").write_text("\n")
        for code, words, line in (
                (USAGE, "is not a valid user name", "user create a/b"),
                (USAGE, "is built in", "user create root"),
                (USAGE, "is built in", "user delete default"),
                (REFUSED, "user ops exists", "user create ops"),
                (ABSENT, 'there is no role "none"', "user create new --role ops --role none"),
                (ABSENT, 'there is no user "none"', "user grant none ops"),
                (ABSENT, 'does not have the role "app"', "user revoke ops ops app"),
                (USAGE, "must have 1 to 1024 bytes", f"user password ops --password-file {self.folder}/empty"),
                (USAGE, "--password-file FILE, or --remove", "user password ops"),
                (USAGE, '"all" is not a permission', "role grant app read,all"),
                (ABSENT, 'there is no keyspace "none"', "role grant app read --keyspace none"),
                (USAGE, "a database needs the mode redis", "role grant app read --database 1"),
                (USAGE, "is not between 0 and 15", "role grant app read --mode redis --database 16"),
                (USAGE, "--prefix-base64", "role grant app read --prefix-base64 %"),
                (ABSENT, "does not have the grant", "role revoke app read --prefix app")):
            self.refused(code, words, "ctl " + line)
        self.assertEqual(self.ok("ctl role list").output + self.ok("ctl user list").output, before)


class Passwords(AccessCase):
    """Redis and the status port without TLS, in a cluster that turns access control on while it runs."""

    def setUp(self):
        super().setUp()
        self.certs = self.folder / "certs"
        for words in (["ca"], ["user", "root"], *(["store", "--id", store] for store in (1, 2, 3))):
            must([ORRERY, "cert", *words, "--dir", self.certs], "orrery cert")
        self.cluster = self.define(3, f'[cluster_tls]\ndirectory = "{self.certs}"\n')
        self.config = self.cluster.config

    def login(self, user, store=1):
        redis = Redis(self.cluster.redis_port(store))
        if user:
            self.assertEqual(redis("AUTH", user, PASSWORD), "OK")
        return redis

    def page(self, path, login=None, store=1):
        headers = {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()} if login else {}
        return status_of(http.client.HTTPConnection("127.0.0.1", self.cluster.status_port(store), timeout=60), path, headers)

    def restart(self, store, *words):
        def ready():
            self.cluster.check_running()
            try:
                return self.page("/ready", store=store) == 200
            except OSError:
                return False

        self.cluster.start(store, *words)
        self.until(f"store {store} is ready", ready)

    def test_a_configuration_that_cannot_identify_users_is_refused(self):
        text = self.config.read_text()
        for words, broken in (("needs tls.ca", text + AUTH), ('mode = "require"', text + 'mode = "dial"\n' + AUTH),
                              ("true or false", text + '[auth]\nrequired = "yes"\n'),
                              ('the role "pd"', text.replace(', "pd"', "").replace("pd_v2_", "#") + AUTH)):
            self.config.write_text(broken)
            self.refused(USAGE, words, "ctl status")

    def test_redis_commands_and_pages(self):
        self.config.write_text(re.sub(r"(tikv|pd_v2)_address.*\n", "", self.config.read_text()))
        for store in self.cluster.stores:
            self.cluster.start(store, "--new")
        self.ok("ctl init")
        self.assertIn("auth.required is not set on stores 1, 2, 3", self.add_user("app", "read,write --prefix app:").errors)
        self.add_user("other", "read,write --prefix other:")
        self.add_user("reader", "read --prefix app:")
        self.add_user("reader-2", "read --prefix app:")
        self.add_user("ops", "admin --keyspace *")
        self.add_user("all-redis", "read,write --mode redis")
        self.add_user("first-db", "read,write --mode redis --database 0")
        self.add_user("owner", "read,write,admin --mode redis", "read,write --mode channel")
        self.add_user("writer", "write --prefix app:")
        self.add_user("first-admin", "admin --mode redis --database 0")
        self.ok("kv put anything 1 --user other")
        self.config.write_text(self.config.read_text() + AUTH)
        for store in self.cluster.stores:
            self.cluster.stop(store, kill=False)
            self.restart(store, "--log-level", "error")
        self.refused(REFUSED, "access denied", "kv get anything --user other")
        self.check_rows_and_channels()
        self.check_administration()
        self.check_redaction()
        self.check_pages()
        self.check_every_command()  # Last: the audit log lists only so many refusals a second.
        self.check_revocation()
        self.check_audit_log()

    def check_every_command(self):
        with self.login("app") as redis:
            commands = {entry[0]: entry[1] for entry in redis("COMMAND")}
        self.assertGreater(len(commands), 150)
        for name, arity in commands.items():
            words = [name, *(ARGUMENTS[name].split() if name in ARGUMENTS else ["app:k"] * (abs(arity) - 1))]
            answers, foretold = {}, {}
            for user in (None, "other", "reader-2", "writer", "app", "all-redis"):
                with self.login(user) as redis:
                    asked = words[:7] if user is None else words  # Before AUTH, more than ten words end the connection.
                    foretold[user] = redis("EVAL", "return redis.acl_check_cmd(unpack(ARGV))", 0, *asked) == 1
                    answers[user] = str(redis(*words)).split()[0]
            with self.subTest(name, answers=answers):
                self.assertEqual(foretold, {user: user is not None and answer != "-NOPERM" for user, answer in answers.items()})
                self.assertEqual(answers[None] == "-NOAUTH", name not in NEEDS_NO_LOGIN or name == "hello")
                self.assertEqual(answers["other"] == "-NOPERM", name not in NEEDS_NO_LOGIN | NEEDS_NO_GRANT)
                self.assertEqual(answers["app"] == "-NOPERM", name in NEEDS_DATABASE)
                self.assertEqual(answers["all-redis"] == "-NOPERM",
                                 name in {"monitor", "publish", "pubsub", "spublish", "ssubscribe", "subscribe",
                                          "psubscribe", "slowlog"})

    def check_rows_and_channels(self):
        with self.login("app") as app, self.login("reader", 2) as reader, self.login("other") as other:
            self.assertEqual((other("SET", "other:1", "hidden"), app("RPUSH", "app:list", 1)), ("OK", 1))
            for words in (["SORT", "app:list", "STORE", "other:1"], ["SORT", "app:list", "GET", "other:*"],
                          ["RENAME", "app:list", "other:1"], ["CLIENT", "LIST"], ["PSUBSCRIBE", "app*"]):
                self.assertRegex(app(*words), "^-NOPERM ", words)
            script = "return redis.call(unpack(ARGV))"
            self.assertEqual(app("EVAL", script, 0, "LLEN", "app:list"), 1)
            for words in (["GET", "other:1"], ["KEYS", "*"], ["SORT", "app:list", "GET", "other:*"], ["PUBLISH", "other", "x"]):
                self.assertRegex(app("EVAL", script, 0, *words), "^-NOPERM ", words)
            self.assertRegex(reader("EVAL", script, 0, "DEL", "app:list"), "^-NOPERM ")
            for word in ("FLUSH", "KILL"):
                self.assertRegex(app("SCRIPT", word), "^-NOPERM ")
            self.check_functions(app)
            with self.login("first-db") as first, self.login("writer") as writer:
                self.assertRegex(first("FLUSHALL"), "^-NOPERM .*database 1")
                self.assertRegex(first("MOVE", "other:1", 1), "^-NOPERM .*database 1")
                self.assertEqual(writer("MSET", "app:a", 1, "app:a", 2), "OK")
                self.assertRegex(writer("SET", "app:a", 3, "GET"), "^-NOPERM .*lacks read")
            self.assertRegex(reader("LPOP", "app:list"), "^-NOPERM .*lacks write")
            self.assertEqual([app("MULTI"), app("DEL", "app:list"), app("DEL", "other:1")], ["OK", "QUEUED", "QUEUED"])
            self.assertRegex(app("EXEC"), "^-NOPERM ")
            self.assertEqual((reader("LRANGE", "app:list", 0, -1), other("GET", "other:1")), (["1"], "hidden"))
            self.assertEqual(reader("PSUBSCRIBE", "app:*"), ["psubscribe", "app:*", 1])
            app("PUBLISH", "app:news", "first")
            self.assertEqual(reader.read()[-1], "first")
            self.ok("ctl user revoke reader reader")
            app("PUBLISH", "app:news", "second")
            self.assertEqual(reader("PING"), ["pong", ""])
            for words in (["app", "wrong secret"], ["mistyped secret", PASSWORD], ["root", ""], ["default", ""],
                          ["app", PASSWORD + "\0"]):
                self.assertRegex(other("AUTH", *words), "^-WRONGPASS ")
            self.assertEqual(other("RESET"), "RESET")
            self.assertRegex(other("GET", "other:1"), "^-NOAUTH ")

    def check_functions(self, app):
        library = "#!lua name=relay\nredis.register_function('relay', function(_, words) return redis.call(unpack(words)) end)"
        for user in ("app", "all-redis", "first-admin"):
            with self.login(user) as redis:
                for words in (["LOAD", library], ["DELETE", "relay"], ["FLUSH"], ["RESTORE", "payload"], ["KILL"]):
                    self.assertRegex(redis("FUNCTION", *words), "^-NOPERM ", (user, words))
        with self.login("owner") as owner:
            self.assertEqual(owner("FUNCTION", "LOAD", library), "relay")
        self.assertEqual(app("FCALL", "relay", 0, "LLEN", "app:list"), 1)
        self.assertRegex(app("FCALL", "relay", 0, "DUMP", "other:1"), "^-NOPERM ")
        self.assertRegex(app("GEORADIUS", "app:none", 0, 0, 1, "m", "STORE", "other:1"), "^-NOPERM ")
        with self.login("owner") as monitor:
            self.assertEqual(monitor("MONITOR"), "OK")
            self.assertEqual(app("AUTH", "app", PASSWORD), "OK")
            self.assertRegex(monitor.read(), r'"AUTH" "\(redacted\)" "\(redacted\)"$')
            self.ok("ctl user revoke owner owner")
            self.assertEqual((app("LLEN", "app:list"), monitor("RESET")), (1, "RESET"))

    def check_administration(self):
        with self.login("all-redis") as client, self.login("first-admin") as admin, self.login("ops") as ops:
            for database, value in ((0, "shared value"), (1, "private value")):
                client("SELECT", database)

                def is_logged_as_slow(value=value):
                    client("MSET", "small", value, "large", "x" * 4_000_000)
                    return value in str(ops("SLOWLOG", "GET", -1))

                self.until("a slow command", is_logged_as_slow)
                client("DEL", "small", "large")
            seen = str(admin("SLOWLOG", "GET", -1))
            self.assertEqual([text in seen for text in ("shared value", "private value", "(redacted)")], [True, False, True])
            self.assertEqual([admin("SLOWLOG", "RESET"), ops("SCRIPT", "FLUSH")], ["OK", "OK"])
            self.assertEqual(admin("CLIENT", "KILL", "USER", "all-redis"), 1)

    def check_redaction(self):
        """The audit log is searched at the end."""
        attempts = ["CONFIG SET requirepass ?", "CONFIG SET slowlog-max-len 128 masterauth ?", "CONFIG SET ?",
                    "CONFIG SET maxmemory requirepass ?", "CONFIG requirepass ?", "ACL SETUSER app on >?", "ACL SETUSER >?",
                    "AUTH ?", "ATUH app ?", "HELLO 2 AUTH app ?", "SENTINEL SET main auth-pass ?",
                    "SENTINEL CONFIG SET sentinel-pass ?", "MIGRATE host 1 key 0 1 AUTH ?"]
        with self.login("ops") as ops, self.login("ops") as monitor, self.login("app") as app:
            self.assertEqual([ops("CONFIG", "SET", "slowlog-log-slower-than", 0), monitor("MONITOR")], ["OK", "OK"])
            for attempt in attempts:
                for redis in (ops, app):
                    self.assertRegex(redis(*attempt.replace("?", TRIED).split()), "^-", attempt)
            ops("ECHO", "last")
            shown = [monitor.read()]
            while "last" not in shown[-1]:
                shown.append(monitor.read())
            for text in (str(shown), str(ops("SLOWLOG", "GET", -1))):
                self.assertEqual([word in text for word in ("requirepass", "SETUSER", "SENTINEL", TRIED)], [True] * 3 + [False])
            self.assertEqual(ops("CONFIG", "SET", "slowlog-log-slower-than", 10_000), "OK")
            library = f"#!lua name=keys\nredis.register_function('key', function() return '{TRIED}' end)"
            self.assertEqual(ops("FUNCTION", "LOAD", library), "keys")

    def check_pages(self):
        self.assertEqual([self.page("/health"), self.page("/ready")], [200, 200])
        for path in ("/", "/status", "/metrics", "/config", "/debug/pprof/profile?seconds=1",
                     "/ui", "/ui/cluster", "/ui/regions", "/ui/locate?key=61"):
            statuses = [self.page(path, login) for login in (None, "app:wrong secret", f"app:{PASSWORD}", f"ops:{PASSWORD}")]
            self.assertEqual(statuses, [401, 401, 200 if path in ("/", "/status", "/metrics", "/ui") else 403, 200], path)
        self.assertEqual(self.page("/unlisted", f"ops:{PASSWORD}"), 403)

    def check_revocation(self):
        with self.login("app") as app:
            self.ok("ctl user password app --password-file", self.folder / "password")
            self.assertRegex(app("GET", "app:k"), "^-NOPERM .*authenticate again")
        self.cluster.stop(3, kill=True)
        done = self.ok("ctl user revoke app app -o json")
        self.assertEqual(json.loads(done.output)["unreached"], [3])
        self.assertIn("not reached: store 3", done.errors)
        waited = capture([ORRERY, "ctl", "user", "sync", "--config", self.config, "--timeout", 5], PATIENCE_SECONDS)
        self.assertEqual(waited.exit_code, UNAVAILABLE, waited.errors)
        self.restart(3)
        self.assertIn("on all stores", self.ok("ctl user sync").output)
        with self.login("app", 3) as app:
            self.assertRegex(app("GET", "app:k"), "^-NOPERM ")

    def check_audit_log(self):
        text = "".join(self.cluster.log(store).read_text() for store in self.cluster.stores)
        for line in ("user root: revoke from user app the roles app: revision", "wrong password for user app", "unknown user",
                     'RawGet: access denied: user other lacks read on "anything"', "Redis sort from 127.0.0.1",
                     "user first-admin: Redis slowlog RESET", "user ops: Redis script FLUSH",
                     "user first-admin: Redis client KILL USER all-redis from 127.0.0.1",
                     "user ops: Redis config SET requirepass (redacted) from", "Redis config SET slowlog-max-len 128 (redacted)",
                     "user ops: Redis function LOAD #!lua name=keys... (", "user ops: /debug/pprof/profile seconds=1",
                     "/config: access denied: user app is not a cluster administrator"):
            self.assertTrue(re.search(r"\[audit\] .*" + re.escape(line), text), line)
        for secret in (PASSWORD, TRIED, "wrong secret", "mistyped secret", "hidden"):
            self.assertFalse(secret in text, secret)


if __name__ == "__main__":
    main(overlap=True)
