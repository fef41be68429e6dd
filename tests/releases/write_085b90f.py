#!/usr/bin/env python3
"""Writes data/085b90f-*.tar.xz with release 0.3.0. In each archive, *.json is what that release read back from a copy."""
import functools
import json
import secrets
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path
from typing import Any

import contents_085b90f as contents
import etcd_calls
from common import wait_for
from contents_8c1809c import listing, redis_lines
from fixtures import HOST, REDIS_PORT, TIMEOUT_S, Site
from recording import Release, record
from resp import Redis
from write_8c1809c import REDIS_CHANGE, REDIS_FILL, row_key

HOLD_S = 1_000_000_000  # The longest hold that `ctl gc set` accepts: 31 years.
TTL_S = 50 * 365 * 24 * 3600
LIBRARY = "#!lua name=shop\nredis.register_function('user', function(keys) return redis.call('HGET', keys[1], 'user') end)"
NEW_FILL = [
    "SETRANGE paged 0 first", "SETRANGE paged 50000 middle", "SETBIT paged 1600001 1", "EXPIREAT paged 7000000000",
    "RPUSH sparse " + " ".join(f"e{i}" for i in range(600)), "LINSERT sparse BEFORE e300 inserted", "LREM sparse 1 e280",
    "ZADD ranked " + " ".join(f"{i} m{i}" for i in range(300)),
    "HSET session token abc user 7 kept 1 gone 2", "HEXPIREAT session 7000000000 FIELDS 2 token kept",
    "HSET lapsed old 1 new 2", "HEXPIRE lapsed 86400 FIELDS 1 old"]
NEW_CHANGE = ["SETRANGE paged 50003 changed", "LREM sparse 1 e320", "ZREM ranked m5", "ZINCRBY ranked 200 m20",
              "HPERSIST session FIELDS 1 kept", "HDEL session gone", "HPEXPIREAT session 7000000000123 FIELDS 1 user"]
SCENARIOS = {
    "passes": 'title = "A few writes and kills"\n[run]\nsafety_seconds = 2\n[[workload]]\nname = "set"\nclients = 1\n'
              '[[fault]]\nkind = "kill"\nevery_seconds = 1\nlasts_seconds = 0.1\n',
    "fails": 'title = "Always runs out of events"\n[run]\nsafety_seconds = 600\nevents_max = 20000\n'
             '[[workload]]\nname = "set"\nclients = 1\n'}


def require(condition: object, complaint: str) -> None:
    if not condition:
        raise RuntimeError(complaint)


def transact(site: Site, *lines: str, keyspace: str = "DEFAULT") -> None:
    subprocess.run([site.orrery, "kv", "shell", "--timeout", "60", "--keyspace", keyspace],
                   input="\n".join(["begin", *lines, "commit", ""]), text=True,
                   stdout=subprocess.DEVNULL, cwd=site.folder, env=site.environment, timeout=TIMEOUT_S, check=True)


def now(site: Site) -> int:
    return int(json.loads(site.run("watch --until now").output.splitlines()[-1])["cursor"].split(":")[1])


def stored_until(site: Site) -> int:
    """The latest timestamp that `backup follow`, spawned as "f", has stored. It is 0 until the first backup has ended."""
    lines = (site.folder / "f.out").read_text().splitlines(keepends=True)
    return max((json.loads(line)["timestamp"] for line in lines if line.startswith("{") and line.endswith("\n")), default=0)


def fill(site: Site) -> int:
    """Returns a revision of etcd's keys that `change` leaves behind."""
    for key in ("apple", "melon", "zucchini", "deleted"):
        site.run(f"kv put {key} raw-{key}")
    site.run(f"kv put lasting raw --ttl {TTL_S}")
    transact(site, "put apple 1", "put orders/1 new", "put orders/2 new", f"put zucchini {'long' * 100}")
    etcd_calls.grant(42, TTL_S)
    etcd_calls.put(b"leader", b"ann", lease=42)
    etcd_calls.put(b"\0\xff", b"\xfe\0")
    etcd_calls.put(b"deleted", b"soon")
    return etcd_calls.put(b"config", b"first")


def fill_redis() -> None:
    redis_lines(NEW_FILL)
    with Redis(REDIS_PORT, host=HOST) as connection:
        require(connection("FUNCTION", "LOAD", LIBRARY) == "shop", "the library of functions was not loaded")


def change(site: Site) -> None:
    transact(site, "put orders/1 paid", "del orders/2", r'put "orders/\xff" "\x00\xfe"', "put apple 2")
    etcd_calls.put(b"config", b"second")
    etcd_calls.delete(b"deleted")
    site.run("kv del deleted")


def check_new_formats(site: Site) -> None:
    for key, letter in contents.NEW_FORMATS.items():
        row = listing(site, f"kv scan --txn --prefix redis/00/{key}")[0]
        found = chr(contents.bytes_of(row, "value")[0])
        require(found == letter, f"the Redis key {key} has a record of type {found}, not {letter}")


def check_journal(site: Site, folder: str) -> None:
    require(any((site.folder / folder).glob("engine/*.jnl")), f"{folder} has no journal")


def spread_over_shards(site: Site) -> None:
    """Splits the regions, and waits until PD has moved half of them to the second shards."""
    borders = [row_key(mode, key) for mode in "rx" for key in ("c", "m", "red", "t")]
    site.run("ctl config set merge_bytes=0")
    site.run("ctl region split --timeout 60 --hex " + " ".join(f"--key {border}" for border in borders))

    def is_spread() -> bool:
        shards = [{peer["store"] // 1000 for peer in region["peers"]} for region in listing(site, "ctl region list")[0]]
        return all(len(one) == 1 for one in shards) and abs(shards.count({0}) - shards.count({1})) <= 2

    wait_for("the regions are spread over the shards", 3 * TIMEOUT_S, is_spread)


def fill_cluster(site: Site) -> dict[str, dict[str, Any]]:
    """Follows the changes into backups/ on the way. Returns what clients saw at the three moments that are restored."""
    site.run("ctl init --wait-for-all --timeout 60")
    spread_over_shards(site)
    marks = {"revision": fill(site)}
    fill_redis()
    redis_lines(REDIS_FILL)
    check_new_formats(site)
    # Without a hold, garbage collection would pass the cursors as soon as the cluster starts again.
    site.run(f"ctl gc set --service cursors --ttl {HOLD_S}")
    site.run("watch --prefix orders/ --cursor-file orders.cursor --until now")
    site.run("watch --redis 0 --cursor-file redis.cursor --until now")
    seen = {"backup": contents.read_served(site, 1)}

    site.spawn("f", "backup follow backups --interval 1 -o json")
    wait_for("the first backup has ended", TIMEOUT_S, lambda: stored_until(site))
    site.run("ctl compact --timeout 60")  # So far the rows are in tables, and the rest is only in the journals.
    change(site)
    redis_lines(NEW_CHANGE)
    marks["middle"], seen["middle"] = now(site), contents.read_served(site, 1)
    redis_lines(REDIS_CHANGE)
    transact(site, "put orders/1 shipped", "put orders/last end")
    marks["end"], seen["end"] = now(site), contents.read_served(site, 1)
    wait_for("the changes are stored", TIMEOUT_S, lambda: stored_until(site) >= marks["end"])
    site.stop(signal.SIGTERM, "f")
    site.run("ctl checksum --timeout 60")
    site.run("kv put last in-no-backup")
    (site.folder / "marks.json").write_text(json.dumps(marks))
    return seen


def write_cluster(release: Release) -> None:
    def read_cluster(copy: Site) -> dict[str, Any]:
        stored = contents.read_shards(copy)
        require(all(rows["raw"] or rows["txn"] for rows in stored.values()), "a shard holds no rows")
        with contents.running_hosts(copy):
            found = contents.read_cluster(copy)
        require(all(found[part] == seen["end"][part] for part in ("txn", "redis")), "the killed cluster has lost data")
        return found | {"stored": stored}

    def read_restored(moment: str, copy: Site) -> dict[str, Any]:
        found = contents.read_restored(copy, moment)
        for part, rows in (seen[moment] | {"raw": seen["backup"]["raw"]}).items():  # Raw keys have no history.
            require(found[part] == rows, f"the restore of '{moment}' differs in '{part}' from what clients saw then")
        return found

    with release.site() as site, tempfile.TemporaryDirectory() as backups:
        contents.configure(site, contents.HOSTS, shards=2)
        with contents.running_hosts(site, "--new"):
            seen = fill_cluster(site)
        for folder in contents.SHARDS:
            check_journal(site, folder)
        [manifest] = site.folder.glob("backups/manifests/*")
        require(manifest.read_bytes().startswith(b"ORRERYBK\2"), "the backup does not have format 2")
        shutil.move(site.folder / "backups", backups)
        shutil.copy(site.folder / "marks.json", backups)
        release.save("killed", site.folder, cluster=read_cluster)
        release.save("backups", Path(backups), **{moment: functools.partial(read_restored, moment) for moment in seen})


def write_key(site: Site) -> None:
    (site.folder / "master.key").write_text(f"# This key protects test data only.\n{secrets.token_hex(32)}\n")


def write_encrypted(release: Release) -> None:
    """The store gets little data, because encrypted files do not compress."""
    with release.site() as site:
        write_key(site)
        contents.configure(site, "1", '[encryption]\nkey_file = "master.key"\n')
        site.start("1", "--new")
        site.run("ctl init --timeout 60")
        fill(site)
        site.run("ctl compact --timeout 60")
        change(site)
        site.stop(signal.SIGKILL)
        check_journal(site, "store-1")
        release.save("encrypted", site.folder, store=contents.read_encrypted)


def write_embedded(release: Release) -> None:
    with release.site() as site:
        write_key(site)
        release.kill_embedded(site)
        release.save("embedded", site.folder, embedded=contents.read_embedded)


def write_ledger(release: Release) -> None:
    """The first campaign passes, and the second one has a failure."""
    with tempfile.TemporaryDirectory() as folder:
        site = Site(Path(folder), release.released("orrery-sim"), Path())
        (site.folder / "scenarios").mkdir()
        for name, text in SCENARIOS.items():
            (site.folder / f"scenarios/{name}.toml").write_text(text)
        contents.run_campaign(site, "first", "--scenarios passes --seeds 3", 0)
        contents.run_campaign(site, "second", "--scenarios passes,fails --seeds 2 --first-seed 4", contents.NO_PROGRESS)
        for name in ("first", "second"):
            shutil.rmtree(site.folder / name)
        release.save("ledger", site.folder)


if __name__ == "__main__":
    record("0.3.0", "085b90f", [write_encrypted, write_cluster, write_embedded, write_ledger])
