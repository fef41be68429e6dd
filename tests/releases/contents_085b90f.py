"""Reads the fixtures of release 0.3.0, in the same way with that release's programs and with today's."""
import base64
import contextlib
import fcntl
import hashlib
import json
import os
import signal
from collections.abc import Iterator
from typing import Any

import etcd_calls
from clusters import Table, cluster_file
from common import wait_for
from contents_8c1809c import REDIS_CONTENTS, listing, read_regions, read_rows, redis_lines
from fixtures import HOST, PD_PORT, PORT, REDIS_PORT, TIMEOUT_S, Site

HOSTS = "135"  # The ids of the listed stores. The second shard of each has the next port.
SHARDS = [f"store-{host}{shard}" for host in HOSTS for shard in ("", "/shard-1")]
NO_PROGRESS = 11  # The exit code of a campaign with the stored scenario `fails`.
# The keys in the formats that 0.3.0 added, with the type byte of their records.
NEW_FORMATS = {"paged": "S", "sparse": "L", "ranked": "Z", "session": "H", "lapsed": "H"}
NEW_CONTENTS = [
    "GET paged", "STRLEN paged", "BITCOUNT paged", "GETRANGE paged 49990 50010", "EXPIRETIME paged",
    "LRANGE sparse 0 -1", "LLEN sparse", "LINDEX sparse 301", "LPOS sparse inserted",
    "ZRANGE ranked 0 -1 WITHSCORES", "ZRANK ranked m290", "ZCOUNT ranked 17 280", "ZRANGE ranked 270 275",
    "HGETALL session", "HPEXPIRETIME session FIELDS 4 token user kept gone", "FUNCTION LIST WITHCODE", "FCALL user 1 session",
    "KEYS *"]
# The field `old` expired a day after it was written, while no store was running.
LAPSED = ["HGETALL lapsed", "HLEN lapsed", "HEXISTS lapsed old"]
# Changes each value through its stored pages or index, and reads all again.
NEW_RESUMPTION = ["SETRANGE paged 49998 across", "APPEND paged end", "LINSERT sparse AFTER inserted next", "LREM sparse 1 e290",
                  "ZADD ranked 100.5 between", "ZREMRANGEBYRANK ranked 10 19", "HPERSIST session FIELDS 1 token", *NEW_CONTENTS]


def configure(site: Site, stores: str, settings: str = "", shards: int = 1) -> None:
    tables: dict[int, Table] = {
        i: {"address": f"{HOST}:{PORT + i}", "redis_address": f"{HOST}:{REDIS_PORT + i - 1}", "data_dir": f"store-{i}",
            "pd_address": f"{HOST}:{PD_PORT + i - 1}", "tikv_address": f"{HOST}:{PD_PORT + 10 + i - 1}",
            "roles": ["store", "pd"], "labels.host": f"host-{i}", "shards": shards} for i in map(int, stores)}
    (site.folder / "cluster.toml").write_text(cluster_file(tables, settings))


def are_unlocked(site: Site) -> bool:
    for path in site.folder.rglob("process.lock"):
        with path.open() as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return False
    return True


@contextlib.contextmanager
def running_hosts(site: Site, flags: str = "") -> Iterator[None]:
    """Runs `orrery host` for each of the three machines. At the end it kills them together with their shards."""
    for host in HOSTS:
        site.spawn(host, f"host --config cluster.toml --name host-{host} {flags}")
    try:
        yield
    finally:
        for host in HOSTS:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(site.processes[host].pid, signal.SIGKILL)
        site.stop()
        wait_for("all shards have ended", TIMEOUT_S, lambda: are_unlocked(site))


def shortened(row: dict[str, Any]) -> dict[str, Any]:
    """Long texts are given by their hash."""
    return {name: hashlib.sha256(value.encode()).hexdigest() if isinstance(value, str) and len(value) > 100 else value
            for name, value in row.items()}


def bytes_of(row: dict[str, Any], name: str) -> bytes:
    """The key or the value of a row or an event that `orrery` has printed as JSON."""
    return base64.b64decode(row[f"{name}_base64"]) if f"{name}_base64" in row else str(row.get(name, "")).encode()


def read_pairs(site: Site) -> dict[str, Any]:
    """All but the rows of Redis, which its sweeper changes."""
    scans = {"raw": [""], "txn": ["--txn --end redis/", "--txn --start redis0"]}
    return {kind: [shortened(row) for scan in parts for row in listing(site, f"kv scan {scan} --timeout 60")]
            for kind, parts in scans.items()}


def read_served(site: Site, store: int) -> dict[str, Any]:
    """What clients see, and a backup holds too."""
    return read_pairs(site) | {"redis": redis_lines([*NEW_CONTENTS, *REDIS_CONTENTS], store)}


def read_new_formats(store: int) -> dict[str, Any]:
    """It writes, so it comes after all other reads."""
    return {"lapsed": redis_lines(LAPSED, store), "resumed": redis_lines(NEW_RESUMPTION, store)}


def read_stored(site: Site, folder: str) -> dict[str, Any]:
    """Every row of a stopped store, including those that only its journal holds."""
    site.run(f"inspect {folder} verify")
    replicas = [[row["id"], row["state"]] for row in listing(site, f"inspect {folder} regions")[0]]
    return {"replicas": replicas, **{kind: read_rows(site, f"{folder} scan --kind {kind}") for kind in ("raw", "txn")}}


def marks(site: Site) -> dict[str, Any]:
    """The timestamps, revisions and ids that the writer noted."""
    return dict(json.loads((site.folder / "marks.json").read_text()))


def read_changes(site: Site, flags: str) -> list[dict[str, Any]]:
    """The events of `orrery watch` without its checkpoints, whose number depends on timing."""
    return [shortened(event) for event in map(json.loads, site.run(f"watch {flags}").output.splitlines())
            if event["op"] != "checkpoint"]


def read_shards(site: Site) -> dict[str, Any]:
    return {folder: read_stored(site, folder) for folder in SHARDS}


def read_cluster(site: Site) -> dict[str, Any]:
    """Requires that the hosts run. Moves the two cursor files on to the moment at which the writer ended."""
    noted = marks(site)
    return read_served(site, 1) | {
        "etcd": etcd_calls.keys(), "etcd_history": etcd_calls.keys(revision=noted["revision"]), "leases": etcd_calls.leases(),
        "feed": read_changes(site, f"--prefix orders/ --cursor-file orders.cursor --until {noted['end']}"),
        "redis_feed": read_changes(site, f"--redis 0 --cursor-file redis.cursor --until {noted['end']}"),
        # PD may move replicas at any time, so read_shards says where they were.
        "regions": [[row["id"], row["start_key"], row["end_key"]] for row in read_regions(site)],
        "version": listing(site, "ctl upgrade status")[0]["cluster_version"]} | read_new_formats(1)


def read_restored(site: Site, moment: str) -> dict[str, Any]:
    """Restores the backup itself, or the moment `middle` or `end` of its stored changes, into a new cluster of one store."""
    site.run("backup verify backups --all")
    configure(site, "7")
    site.start("7", "--new")
    site.run("ctl init --timeout 60")
    site.run("restore backups" + ("" if moment == "backup" else f" --to {marks(site)[moment]} --raw-keys backup"))
    found = read_served(site, 7) | {"etcd": [[row["key"], row["value"]] for row in etcd_calls.keys(7)],
                                    "backups": listing(site, "backup list backups")[0]} | read_new_formats(7)
    site.stop()
    return found


def read_encrypted(site: Site) -> dict[str, Any]:
    """Starts the killed store, and kills it again."""
    stored = {kind: read_rows(site, f"store-1 scan --kind {kind} --key-file master.key") for kind in ("raw", "txn")}
    site.run("inspect store-1 verify --key-file master.key")
    site.start("1")
    found = read_pairs(site) | {"stored": stored, "etcd": etcd_calls.keys(), "leases": etcd_calls.leases()}
    site.stop()
    return found


def read_embedded(site: Site) -> dict[str, Any]:
    """The encrypted database, and what its encrypted backup restores."""
    site.run("backup verify embedded-backups --all --key-file master.key")
    site.client("embedded-restore", "embedded")
    return {name: {"stored": read_rows(site, f"{name} scan --key-file master.key"),
                   "pairs": site.client("embedded-dump", name).splitlines()} for name in ("embedded", "embedded-restored")}


def run_campaign(site: Site, label: str, flags: str, code: int) -> str:
    """Runs the stored scenarios with `orrery-sim`, into the folder `label`, and adds them to the stored ledger."""
    return str(site.run(f"campaign --scenarios-dir scenarios --canary-seeds 0 --jobs 1 --shrink-minutes 0 --ledger ledger "
                        f"--label {label} --out {label} {flags}", code).output)
