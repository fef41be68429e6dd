"""Reads the fixtures of release 0.4.0, in the same way with that release's programs and with today's."""
import json
from pathlib import Path
from typing import Any

import etcd_calls
from common import wait_for
from contents_085b90f import configure, marks, read_changes, read_pairs, read_stored
from contents_8c1809c import listing, read_regions, redis_lines
from fixtures import HOST, PD_PORT, PORT, REDIS_PORT, TIMEOUT_S, Site

FOUNDERS = "123"
MACHINES = FOUNDERS + "4"  # These digits choose ports and folders. The last machine got its store id from PD.
JOIN = ",".join(f"{HOST}:{PORT + int(machine)}" for machine in FOUNDERS)
TIKV_PORT = PD_PORT + 10
VIOLATION = 10  # The exit code of a campaign with the stored scenario `overdraft`.


def start_machines(site: Site, machines: str = MACHINES) -> None:
    """Starts stores without a cluster file. Later commands of the site find the cluster through the environment."""
    site.environment["ORRERY_JOIN"] = JOIN
    for machine in map(int, machines):
        (site.folder / f"store-{machine}").mkdir(exist_ok=True)
        site.spawn(str(machine), f"store --advertise {HOST}:{PORT + machine} --data-dir store-{machine} --share {len(MACHINES)} "
                                 f"--redis-address {HOST}:{REDIS_PORT + machine - 1} --pd-address {HOST}:{PD_PORT + machine - 1} "
                                 f"--tikv-address {HOST}:{TIKV_PORT + machine - 1} --status-address none "
                                 "--pd-raw-address none --pd-v2-address none")


def read_stores(site: Site) -> list[list[Any]]:
    """The id and the address of each store, once every machine is up."""
    def stores() -> list[dict[str, Any]]:
        done = site.run("ctl store list -o json", None)  # It fails at once while no store listens.
        return list(json.loads(done.output)) if done.exit_code == 0 else []

    wait_for("all machines are up", TIMEOUT_S, lambda: [store["state"] for store in stores()] == ["up"] * len(MACHINES))
    return sorted([store["store"], store["address"]] for store in stores())


def read_served(site: Site, store: int) -> dict[str, Any]:
    """What clients see, and a backup holds too. That excludes etcd's keys with a lease."""
    keyspaces = sorted(row["keyspace"] for row in listing(site, "ctl keyspace list --timeout 60")[0])
    named = {name: [row for flag in ("", "--txn") for row in listing(site, f"kv scan {flag} --keyspace {name} --timeout 60")]
             for name in keyspaces if name != "DEFAULT"}
    return read_pairs(site) | {"keyspaces": named, "redis": redis_lines(["GET visits", "HGETALL cart"], store),
                               "etcd": [[row["key"], row["value"]] for row in etcd_calls.keys(store) if not row["lease"]]}


def put_by_number(site: Site, keyspace: int) -> str:
    """Writes a raw key as a TiKV client that still knows a keyspace's number. Returns the store's error, or "" on success."""
    prefix = b"r" + keyspace.to_bytes(3, "big")
    errors = []

    def is_answered() -> bool:
        region = listing(site, f"ctl region show --hex --key {prefix.hex()}")[0]
        epoch = etcd_calls.encode({1: region["epoch"]["conf_ver"], 2: region["epoch"]["version"]})
        context = etcd_calls.encode({1: region["id"], 2: epoch, 21: 2, 32: keyspace})  # The fields of kvrpcpb.Context.
        for port in range(TIKV_PORT, TIKV_PORT + len(MACHINES)):
            answer = etcd_calls.grpc(port, "tikvpb.Tikv/RawPut", {1: context, 2: prefix + b"late", 3: b"1"})
            if not answer[1]:  # Only the leader answers without a region error.
                errors.append(b"".join(answer[2]).decode())
                return True
        return False

    wait_for("the region's leader answers", TIMEOUT_S, is_answered)
    return errors[0]


def read_cluster(site: Site) -> dict[str, Any]:
    """Starts the killed cluster, and leaves it running. Moves orders.cursor on to the moment at which the writer ended."""
    stored = {machine: read_stored(site, f"store-{machine}") for machine in MACHINES}
    start_machines(site)
    stores = read_stores(site)
    return read_served(site, 1) | {
        "stored": stored, "stores": stores, "revisions": etcd_calls.keys(), "leases": etcd_calls.leases(),
        "keyspace_ids": listing(site, "ctl keyspace list")[0], "settings": listing(site, "ctl config show")[0],
        "feed": read_changes(site, f"--prefix orders/ --cursor-file orders.cursor --until {marks(site)['end']}"),
        "regions": [[row["id"], row["start_key"], row["end_key"]] for row in read_regions(site)],
        "version": listing(site, "ctl upgrade status")[0]["cluster_version"]}


def read_restored(site: Site, moment: str) -> dict[str, Any]:
    """Restores into a new cluster of one store, and leaves it running.

    The moment `undone` is the backup of the first history. The moment `end` is in the stored changes of the second."""
    site.run("backup verify backups --all")
    backups = listing(site, "backup list backups")[0]
    configure(site, "7")
    site.start("7", "--new")
    site.run("ctl init --timeout 60")
    first, second = (backup["id"] for backup in backups)
    choice = first if moment == "undone" else f"{second} --to {marks(site)[moment]} --raw-keys backup"
    site.run(f"restore backups --backup {choice}")
    return read_served(site, 7) | {"backups": backups}


def run_campaign(site: Site, module: Path, run: str, flags: str, code: int) -> dict[str, Any]:
    """Runs the stored scenarios into the folder `run`, and adds them to the stored history. Returns its list of failures."""
    site.run(f"--load {module} campaign --scenarios-dir scenarios --canary-seeds 0 --jobs 1 --history history "
             f"--run {run} --out {run} {flags}", code)
    return dict(json.loads((site.folder / "history/failures.json").read_text()))
