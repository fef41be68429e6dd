"""A part of ci/demo: the cluster is backed up under load, and restored into a new one of another size."""

import json
import pathlib

from clusters import DevCluster
from common import heading, must, say
from demo.demo_data import CONCURRENCY, Load

RESTORED_STORES = 3
PATIENCE_SECONDS = 600


def orrery(cluster: DevCluster, *words: object) -> str:
    return str(must([cluster.orrery, *words, "--config", cluster.config, "--timeout", 120], f"orrery {words[0]} {words[1]}",
                    timeout=PATIENCE_SECONDS)).strip()


def back_up_and_restore(cluster: DevCluster, index: pathlib.Path, folder: pathlib.Path) -> None:
    """The load writes under a prefix of its own, so that the backup holds every record of `index` whenever it is taken."""
    location = folder / "backups"
    heading("a backup while clients write, then an incremental one; both are verified")
    load = Load(cluster, index, repeat=True, prefix="copy/")
    load.await_under_way()
    say(orrery(cluster, "backup", "create", location))
    load.finish()
    say(orrery(cluster, "backup", "create", location, "--incremental"))
    must([cluster.orrery, "backup", "verify", location, "--all"], "orrery backup verify", PATIENCE_SECONDS)
    under_load = json.loads(must([cluster.orrery, "backup", "list", location, "-o", "json"], "orrery backup list", 60))[0]["id"]

    heading(f"restoring the first backup into a new cluster of {RESTORED_STORES} stores")
    with DevCluster(folder / "restored", RESTORED_STORES, cluster.orrery) as restored:
        say(orrery(restored, "restore", location, "--backup", under_load))
        say(orrery(restored, "kv", "verify", index, "--concurrency", CONCURRENCY))
