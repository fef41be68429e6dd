"""Reads the fixtures of release 0.2.0, in the same way with that release's programs and with today's."""
import hashlib
import json
import re
import signal
from typing import Any

from fixtures import REDIS_READS, Site, configure, redis

PASSWORDS = {"ops": "ops-password", "alice": "alice-password"}
AS_OPS = f"AUTH ops {PASSWORDS['ops']}"
# Their row keys are shortened, to the same first 4,048 bytes.
LONG_A, LONG_B = "m" * 5000 + "a", "m" * 5000 + "b"
SCRIPT = "return(redis.call('GET','string'))"
REDIS_CONTENTS = [
    *REDIS_READS, "HGETALL hash", "GET shop:a", "GET replaced", "GET added", "EXISTS removed",
    "HGETALL long-hash", f"HGET long-hash {LONG_B}", "SORT long-set ALPHA", f"SMISMEMBER long-set {LONG_A} {LONG_B}",
    "ZRANGE long-sorted 0 -1 WITHSCORES", f"ZSCORE long-sorted {LONG_A}", "ZRANGE queue 0 -1 WITHSCORES",
    "XRANGE jobs - +", "XINFO STREAM jobs FULL COUNT 0", "XINFO GROUPS jobs", "XPENDING jobs workers", "XPENDING jobs audit",
    f"EVALSHA {hashlib.sha1(SCRIPT.encode()).hexdigest()} 0", "KEYS *", "SELECT 15", "GET elsewhere", "KEYS *"]
# Delivers and claims by the stored state of a group. It writes, so it comes after all reads.
REDIS_RESUMPTION = ["XREADGROUP GROUP workers ann STREAMS jobs 0", "XREADGROUP GROUP workers cy STREAMS jobs >",
                    "XAUTOCLAIM jobs workers cy 0 0 JUSTID", "XACK jobs workers 1-0 2-0 3-0 4-0", "XPENDING jobs workers"]
# The exit code of each: 6 is a refusal. The user carol was deleted.
RIGHTS = {"kv get shop/a --user alice": 0, "kv put shop/a 1 --user alice": 0, "kv get large --user alice": 6,
          "ctl user list --user alice": 6, "kv get large --user bob": 0, "kv put shop/a 1 --user bob": 6,
          "kv get shop/a --user carol": 6, "ctl user list --user ops": 0}


def configure_secure(site: Site, stores: str) -> None:
    configure(site.folder, stores, '[cluster_tls]\ndirectory = "certs"\n[auth]\nrequired = true\n', placement=True)


def make_certificates(site: Site, stores: str) -> None:
    """Stored ones would expire."""
    site.run("cert ca")
    for holder in [f"store --id {i}" for i in stores] + [f"user {name}" for name in ("root", "ops", "alice", "bob", "carol")]:
        site.run(f"cert {holder}")


def start_secure(site: Site, stores: str, flags: str = "") -> None:
    make_certificates(site, stores)
    site.start(stores, flags)


def listing(site: Site, line: str) -> list[Any]:
    return [json.loads(row) for row in site.run(f"{line} -o json").output.splitlines()]


def redis_lines(commands: list[str], store: int = 1) -> list[str]:
    """The lines of the replies, none of which may be an error. Long ones are given by their hash."""
    replies = redis(commands, store)
    if error := re.search(rb"^-[A-Z].*", replies, re.MULTILINE):
        raise RuntimeError(f"a Redis command failed: {error[0]!r}")
    return [line.decode("latin-1") if len(line) < 100 else hashlib.sha256(line).hexdigest() for line in replies.split(b"\r\n")]


def check_rights(site: Site, store: int) -> None:
    """Raises unless exactly the granted requests are served."""
    for line, code in RIGHTS.items():
        site.run(f"{line} --timeout 60", code)
    replies = redis(["GET shop:a", "AUTH alice wrong", f"AUTH alice {PASSWORDS['alice']}", "GET shop:a", "GET string"], store)
    if not re.fullmatch(rb"-NOAUTH.*\n-WRONGPASS.*\n\+OK\r\n\$1\r\n1\r\n-NOPERM.*\n\+OK\r\n", replies):
        raise RuntimeError(f"the rights of Redis clients are wrong: {replies!r}")


def read_served(site: Site, stores: str) -> dict[str, Any]:
    """What clients see, and a backup holds too."""
    store = int(stores[0])
    pairs = site.client("dump", stores).splitlines()
    site.run("ctl user sync --timeout 60")
    check_rights(site, store)
    return {"pairs": pairs, "users": listing(site, "ctl user list"), "roles": listing(site, "ctl role list"),
            "keyspaces": listing(site, "ctl keyspace list"),
            "redis": redis_lines([AS_OPS, *REDIS_CONTENTS], store), "resumed": redis_lines([AS_OPS, *REDIS_RESUMPTION], store)}


def read_rows(site: Site, line: str) -> list[str]:
    """A hash for each row of `orrery inspect ... scan`, with the time at which it expires."""
    names = ("key", "key_base64", "value", "value_base64")
    return [f"{hashlib.sha256(json.dumps([row.get(name) for name in names]).encode()).hexdigest()[:16]} {row.get('expires_ms')}"
            for row in listing(site, f"inspect {line}")]


def read_stored(site: Site, store: str) -> dict[str, Any]:
    """Of a stopped store: what the clients above cannot see, which is times of expiry and the second keyspace."""
    site.run(f"inspect store-{store} verify")
    return {scan: read_rows(site, f"store-{store} scan {scan}")
            for scan in ("--kind raw", "--kind raw --keyspace tenant", "--kind txn --keyspace tenant")}


def merged_regions(site: Site, store: str) -> list[int]:
    return [row["id"] for row in listing(site, f"inspect store-{store} regions")[0] if row["state"] == "merged"]


def read_regions(site: Site) -> list[dict[str, Any]]:
    return [{name: row[name] for name in ("id", "start_key", "end_key", "epoch", "peers")}
            for row in listing(site, "ctl region list --timeout 60")[0]]


def read_cluster(site: Site) -> dict[str, Any]:
    """Starts the killed cluster, and leaves it running."""
    stored = {store: read_stored(site, store) | {"merged": merged_regions(site, store)} for store in "123"}
    start_secure(site, "123")
    served = read_served(site, "123")
    return served | {"stored": stored, "regions": read_regions(site), "settings": listing(site, "ctl config show"),
                     "version": listing(site, "ctl upgrade status")[0]["cluster_version"]}


def read_backup(site: Site, kind: str, store: str) -> dict[str, Any]:
    """Verifies the full or the incremental backup, and restores it into a new cluster of one store."""
    backups = listing(site, "backup list backups")[0]
    [backup] = [row for row in backups if (row["parent"] is None) == (kind == "full")]
    site.run(f"backup verify backups --backup {backup['id']}")
    configure_secure(site, store)
    start_secure(site, store, "--new")
    site.run("ctl init --timeout 60")
    site.run(f"restore backups --backup {backup['id']}")
    served = read_served(site, store)
    site.stop(signal.SIGTERM)
    return served | {"backup": backup, "stored": read_stored(site, store)}


def read_standalone(site: Site) -> dict[str, Any]:
    """Of `orrery redis`."""
    site.start_redis()
    replies = {"redis": redis_lines(REDIS_CONTENTS), "resumed": redis_lines(REDIS_RESUMPTION)}
    site.stop()
    return replies


def read_embedded(site: Site) -> dict[str, Any]:
    """The database, its state at an earlier version, and what its two backups restore."""
    site.run("backup verify embedded-backups --all")
    site.client("embedded-restore", "embedded")
    found: dict[str, Any] = {}
    for name in ("embedded", "embedded-full", "embedded-incremental"):
        found[name] = {"stored": read_rows(site, f"{name} scan"), "pairs": site.client("embedded-dump", name).splitlines()}
    return found | {"history": site.client("embedded-history", "embedded").splitlines()}
