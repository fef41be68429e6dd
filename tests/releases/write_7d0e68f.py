#!/usr/bin/env python3
"""Writes data/7d0e68f-*.tar.xz with release 0.4.0. In the first two, *.json is what that release read back from a copy.

  killed    Four killed stores that joined without a cluster file. Their directories were once put back, which began a second
            history. One keyspace was deleted, and another was deleted and created again. Three cursors lie beside them.
  backups   A backup of each history in one location, and stored changes of the second.
  history   The history of two campaigns with a module, its shrunk failure, and its scenarios.
"""
import functools
import json
import shutil
import signal
import tempfile
from pathlib import Path
from typing import Any

import contents_7d0e68f as contents
import etcd_calls
from common import wait_for
from contents_085b90f import marks
from contents_8c1809c import listing, redis_lines
from fixtures import TIMEOUT_S, Site
from recording import Release, record
from write_085b90f import HOLD_S, change, check_journal, fill, now, require, stored_until, transact

SCENARIO = """title = "{title}"
cluster = {{ stores = 3, placement = true, random_knobs = false }}
run = {{ safety_seconds = 1, safety_only_percent = 100 }}
workload = [{{ name = "{name}", clients = 2 }}]
fault = [{{ kind = "kill", every_seconds = 0.5, lasts_seconds = 0.1 }}]
"""
SCENARIOS = {"orders": "Orders are stored while stores are killed", "overdraft": "Fails in its first step"}


def create_keyspace(site: Site, name: str, key: str) -> None:
    site.run(f"ctl keyspace create {name} --timeout 60")
    transact(site, f"put {key} in-{name}", keyspace=name)


def save_cursor(site: Site, name: str, flags: str) -> None:
    site.run(f"watch {flags} --cursor-file {name}.cursor --until now")


def found(site: Site) -> None:
    """Three machines found the cluster, and the fourth joins it and gets replicas."""
    contents.start_machines(site, contents.FOUNDERS)
    site.run("ctl init --timeout 60")
    site.run("ctl config set merge_bytes=0")
    site.run("ctl region split --key c --key m --timeout 60")
    contents.start_machines(site, contents.MACHINES[-1])
    stores = contents.read_stores(site)
    wait_for("the last machine has a replica", TIMEOUT_S, lambda: any(
        peer["store"] == stores[-1][0] for region in listing(site, "ctl region list")[0] for peer in region["peers"]))
    cursor = json.loads(site.run("watch --until now").output.splitlines()[-1])["cursor"]  # It begins with the cluster's id.
    lines = [cursor.split(":")[0], *(f"{store} {address}" for store, address in stores)]
    (site.folder / "client.txt").write_text("\n".join(lines) + "\n")


def restart(site: Site, source: Path, target: Path) -> None:
    """Stops all stores, replaces the directories in `target` by those in `source`, and starts the stores again."""
    site.stop(signal.SIGTERM)
    for folder in source.glob("store-?"):
        shutil.rmtree(target / folder.name, ignore_errors=True)
        shutil.copytree(folder, target / folder.name)
    contents.start_machines(site)
    contents.read_stores(site)


def fill_first_history(site: Site) -> dict[str, Any]:
    """Ends by putting older copies of the directories back. Returns what clients saw just before that."""
    fill(site)
    redis_lines(["SET visits 1", "HSET cart apple 2"])
    for name in ("shop", "gone"):
        create_keyspace(site, name, "old")
    site.run("kv put raw in-gone --keyspace gone")
    # Without a hold, garbage collection would pass the cursors as soon as the cluster starts again.
    site.run(f"ctl gc set --service cursors --ttl {HOLD_S}")
    save_cursor(site, "orders", "--prefix orders/")
    save_cursor(site, "shop", "--keyspace shop")
    site.run("ctl compact --timeout 60")
    with tempfile.TemporaryDirectory() as copies:
        restart(site, site.folder, Path(copies))
        transact(site, "put orders/1 undone")
        site.run("backup create backups")
        save_cursor(site, "undone", "--prefix orders/")
        seen = contents.read_served(site, 1)
        restart(site, Path(copies), site.folder)
    return seen


def fill_second_history(site: Site) -> dict[str, Any]:
    """Follows the changes into backups/. Returns what clients saw in the end, but with the backup's raw and etcd keys."""
    at_backup = contents.read_served(site, 1)
    site.spawn("f", "backup follow backups --interval 1 -o json")
    wait_for("the backup has ended", TIMEOUT_S, lambda: stored_until(site))
    change(site)
    redis_lines(["INCR visits", "HSET cart melon 1"])
    deleted = [row["number"] for row in listing(site, "ctl keyspace list")[0] if row["keyspace"] != "DEFAULT"]
    for name in ("shop", "gone"):
        site.run(f"ctl keyspace delete {name} --timeout 60")
    create_keyspace(site, "shop", "new")
    transact(site, "put orders/last end")
    end = now(site)
    (site.folder / "marks.json").write_text(json.dumps({"end": end, "deleted": deleted}))
    wait_for("the changes are stored", TIMEOUT_S, lambda: stored_until(site) >= end)
    site.stop(signal.SIGTERM, "f")
    site.run("ctl checksum --timeout 60")
    return contents.read_served(site, 1) | {part: at_backup[part] for part in ("raw", "etcd")}


def write_cluster(release: Release) -> None:
    def read_cluster(copy: Site) -> dict[str, Any]:
        read = contents.read_cluster(copy)
        require(all(read[part] == rows for part, rows in last.items()), "the killed cluster has lost data")
        require(all(rows["replicas"] for rows in read["stored"].values()), "a store has no replica")
        for number in marks(copy)["deleted"]:
            require("deleted" in contents.put_by_number(copy, number), "a deleted keyspace accepts writes")
        return read

    def read_restored(moment: str, copy: Site) -> dict[str, Any]:
        read = contents.read_restored(copy, moment)
        require(len({backup["history"] for backup in read["backups"]}) == 2, "the backups are not of two histories")
        for part, rows in seen[moment].items():
            require(read[part] == rows, f"the restore of '{moment}' differs in '{part}' from what clients saw then")
        return read

    with release.site() as site, tempfile.TemporaryDirectory() as backups:
        found(site)
        seen = {"undone": fill_first_history(site), "end": fill_second_history(site)}
        etcd_calls.put(b"last", b"in-no-backup")
        last = contents.read_served(site, 1)
        site.stop(signal.SIGKILL)
        for machine in contents.MACHINES:
            check_journal(site, f"store-{machine}")
        for manifest in site.folder.glob("backups/manifests/*"):
            require(manifest.read_bytes().startswith(b"ORRERYBK\3"), "a backup does not have format 3")
        shutil.move(site.folder / "backups", backups)
        shutil.copy(site.folder / "marks.json", backups)
        release.save("killed", site.folder, cluster=read_cluster)
        release.save("backups", Path(backups), **{moment: functools.partial(read_restored, moment) for moment in seen})


def write_history(release: Release) -> None:
    """The first campaign passes, and the second one has a failure."""
    with release.fixed_folder() as home, tempfile.TemporaryDirectory() as folder:
        module = Path(shutil.copy(release.user.module_against_today, home))
        site = Site(Path(folder), release.released("orrery-sim"), Path())
        (site.folder / "scenarios").mkdir()
        for name, title in SCENARIOS.items():
            (site.folder / f"scenarios/{name}.toml").write_text(SCENARIO.format(name=name, title=title))
        contents.run_campaign(site, module, "first", "--new-history --scenarios orders --seeds 2", 0)
        [failure] = contents.run_campaign(site, module, "second", "--seeds 1 --shrink-minutes 1", contents.VIOLATION)["failures"]
        require(failure["examples"][0]["shrunk"], "the failure was not shrunk")
        for name in ("first", "second"):
            shutil.rmtree(site.folder / name)
        release.save("history", site.folder)


if __name__ == "__main__":
    record("0.4.0", "7d0e68f", [write_cluster, write_history])
