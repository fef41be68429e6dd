#!/usr/bin/env python3
"""Writes data/8c1809c-*.tar.xz with release 0.2.0. In each archive, *.json is what that release read back from a copy."""
import shutil
import signal
import tempfile
from pathlib import Path

import contents_8c1809c as contents
from contents_8c1809c import AS_OPS, LONG_A, LONG_B, PASSWORDS, SCRIPT, listing, redis_lines
from fixtures import Site
from recording import Release, record
from write_fixtures import REDIS_WRITES

REDIS_FILL = [
    *REDIS_WRITES, "SET shop:a 1", "SET replaced first", "SET removed 1", f"SCRIPT LOAD {SCRIPT}",
    f"HSET long-hash {LONG_A} 1 {LONG_B} 2 short 3", f"SADD long-set {LONG_A} {LONG_B} short",
    f"ZADD long-sorted 2 {LONG_A} 2 {LONG_B} 1 short",
    "ZADD queue " + " ".join(f"{i} job-{i}" for i in range(600)), "ZPOPMIN queue 590",
    *(f"XADD jobs {i}-0 number {i}" for i in range(1, 9)), "XGROUP CREATE jobs workers 0", "XGROUP CREATE jobs audit 4-0",
    "XREADGROUP GROUP workers ann COUNT 3 STREAMS jobs >", "XREADGROUP GROUP workers ben COUNT 2 STREAMS jobs >",
    "XREADGROUP GROUP audit ann COUNT 1 STREAMS jobs >", "XGROUP CREATECONSUMER jobs workers idle",
    "SELECT 15", "SET elsewhere 15"]
REDIS_CHANGE = ["SET added later", "SET replaced second", "DEL removed", f"SREM long-set {LONG_A}", "XACK jobs workers 2-0",
                "XCLAIM jobs workers ben 0 3-0", "XDEL jobs 7-0", "XADD jobs 9-0 number 9"]
ACCESS = ["role create admins", "role grant admins admin --keyspace *", "role create shop",
          "role grant shop read,write --mode raw --prefix shop/", "role grant shop read --mode redis --database 0 --prefix shop:",
          "role create readers", "role grant readers read", "user create ops --role admins --password-file ops.out",
          "user create alice --role shop --password-file alice.out", "user create bob --role readers",
          "user create carol --role admins", "user delete carol"]


def row_key(mode: str, key: str) -> str:
    """In hexadecimal, for a key of up to three bytes in the default keyspace."""
    return ((mode.encode() + bytes(3) + key.encode()).ljust(8, b"\0") + bytes([0xff - 4 + len(key)])).hex()


def merge(site: Site, key: str) -> int:
    """Merges the region of a row key into the next one, and returns its id."""
    region = int(listing(site, f"ctl region show --hex --key {key}")[0]["id"])
    site.run(f"ctl region merge --region {region} --timeout 60")
    return region


def fill_cluster(site: Site) -> list[int]:
    """Takes the two backups on the way. Returns the regions that were merged away."""
    site.run("ctl init --timeout 60")
    site.run("ctl config set merge_bytes=0 moves_per_store=7")  # No automatic merge changes the regions while they are read.
    for name, password in PASSWORDS.items():
        (site.folder / f"{name}.out").write_text(password)
    for line in ACCESS:
        site.run(f"ctl {line}")
    borders = [row_key(mode, key) for mode in "rx" for key in ("c", "m", "red", "t")]
    site.run("ctl region split --timeout 60 --hex " + " ".join(f"--key {border}" for border in borders))
    site.client("fill", "123")
    site.run("backup create seed")
    site.run("restore seed --keyspace DEFAULT --as tenant")
    shutil.rmtree(site.folder / "seed")
    redis_lines([AS_OPS, *REDIS_FILL])
    site.run("backup create backups")
    merged = [merge(site, row_key(mode, "c")) for mode in "rx"]
    site.run("ctl compact --timeout 60")  # So far in tables and blob files, the rest only in the write-ahead logs.
    site.client("change", "123")
    redis_lines([AS_OPS, *REDIS_CHANGE])
    site.run("ctl user create dave --role shop --role readers")
    site.run("backup create backups --incremental")
    merged += [merge(site, row_key(mode, "m")) for mode in "rx"]
    site.run("kv put last in-no-backup")
    site.run("ctl checksum --timeout 60")
    return merged


def write_cluster(release: Release) -> None:
    with release.site() as site, tempfile.TemporaryDirectory() as backups:
        contents.configure_secure(site, "123")
        contents.start_secure(site, "123", "--new")
        merged = fill_cluster(site)
        site.stop(signal.SIGKILL)
        for store in "123":
            if (found := contents.merged_regions(site, store)) != sorted(merged):
                raise RuntimeError(f"store {store} has tombstones of the merges of {found}, not of {merged}")
        shutil.rmtree(site.folder / "certs")
        shutil.move(site.folder / "backups", backups)
        release.save("killed", site.folder, cluster=contents.read_cluster)
        release.save("backups", Path(backups), full=lambda copy: contents.read_backup(copy, "full", "4"),
                     incremental=lambda copy: contents.read_backup(copy, "incremental", "5"))


def write_embedded(release: Release) -> None:
    with release.site() as site:
        for commands in (REDIS_FILL, REDIS_CHANGE):  # The restart leaves the first part in tables.
            site.start_redis()
            redis_lines(commands)
            site.stop(signal.SIGKILL)
        release.save("redis", site.folder, redis=contents.read_standalone)
    with release.site() as site:
        release.kill_embedded(site)
        release.save("embedded", site.folder, embedded=contents.read_embedded)


if __name__ == "__main__":
    record("0.2.0", "8c1809c", [write_embedded, write_cluster])
