"""The steps in which a cluster is founded, or must not be."""

import json
import pathlib
import time

from common import capture
from kubernetes import cluster, layout, page
from kubernetes.cluster import eventually, expect, kubectl
from kubernetes.load import ServiceConnection
from kubernetes.release import Release, ctl, status_page

BLANK_SECONDS = 10  # Founding takes less.


def install(release: Release) -> None:
    """One `helm install` makes a cluster that runs without root and admits nobody without credentials."""
    release.install()
    with release.loaded():
        release.expect_stores(3)
        expect(kubectl("exec", "db-0", "--", "id", "-u").strip() != "0", "the store runs as root")
        with ServiceConnection() as stranger:
            expect(str(stranger("GET", "hello")).startswith("-NOAUTH"), "Redis answers without a password")
        expect(status_page("db-0", "/metrics")[0] == 401, "the metrics need no credentials")


def reinstall(release: Release) -> None:
    """Uninstalling keeps the volumes, and a new installation finds the cluster on them."""
    release.need()
    release.page.run("Uninstalling", 0)
    eventually("the end of the pods", lambda: not cluster.pods())
    release.page.run("Install", 1)
    kubectl("wait", "--for=condition=Complete", "job/db-init", "--timeout=300s")
    release.expect_stores(3)
    release.redis.check_acknowledged()


def bank_accounts() -> str:
    return kubectl("exec", "db-0", "--", "orrery", "kv", "scan", "--txn", "--prefix", "orrery-workload/", "-o", "json")


def restorable_seconds() -> int:
    """The latest moment that the follower has stored, or 0."""
    metrics = capture(["kubectl", "exec", "deploy/db-backup", "--", "orrery", "backup", "list", "/backup/orrery", "--metrics",
                       "--key-file", "/master-key/master.key"], 60).output
    return max((int(line.split()[-1]) for line in metrics.splitlines() if line.startswith("orrery_backup_restorable")), default=0)


def restore(release: Release) -> None:
    """After the loss of every volume, a new installation restores all that the follower has stored."""
    release.need()
    with release.loaded():
        release.page.run("Backups")
        eventually("the follower's first backup", restorable_seconds)
        writes = release.tally.writes
        eventually("writes after the backup", lambda: release.tally.writes > writes + 20)
    accounts = bank_accounts()
    expect(accounts, "the bank has no accounts")
    now_ms = ctl("tso") >> 18
    eventually("the follower", lambda: 1000 * restorable_seconds() > now_ms)
    before = cluster.volume_of("data-db-0")
    release.page.run("Uninstalling", 0)
    release.page.run("Uninstalling", 1)
    release.page.run("Restoring")
    expect(cluster.volume_of("data-db-0") != before, "the pod still has its old volume")
    release.expect_stores(3)
    release.redis.check_acknowledged()
    expect(bank_accounts() == accounts, "the restored accounts differ")


def folder_of(pod: str) -> pathlib.Path:
    return layout.VOLUMES / cluster.volume_of(f"data-{pod}") / "store"


def empty(release: Release) -> None:
    """An upgrade over empty volumes founds nothing, and `ctl init` then does."""
    release.need()
    release.is_installed = False
    names = sorted(cluster.pods())
    kubectl("scale", "statefulset/db", "--replicas=0")
    for name in names:  # The last one would wait for the others. One may be gone already.
        capture(["kubectl", "exec", name, "--", "sh", "-c", "kill 1"], 60)
    eventually("the end of the pods", lambda: not cluster.pods())
    release.page.run("Uninstalling", 1)
    page.shell("helm upgrade db deploy/helm/orrery --reuse-values")
    eventually("blank stores", lambda: all(status_page(name, "/health")[0] == 200 for name in names))
    time.sleep(BLANK_SECONDS)
    expect(not cluster.objects("jobs"), "the upgrade has left a job")
    for name in names:
        expect(status_page(name, "/caught-up")[0] == 503, f"{name} is ready without a cluster")
        expect(not (folder_of(name) / "IDENT").exists(), f"{name} belongs to a cluster")
    release.page.run("Founding")
    release.expect_stores(3)
    expect(all((folder_of(name) / "IDENT").exists() for name in names), "a store has no identity in its volume")
    expect("app" not in json.dumps(ctl("user", "list")), "the new cluster has the old one's users")
