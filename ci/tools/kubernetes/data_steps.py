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


def typo(release: Release) -> None:
    """A first installation with a wrong setting creates no store, and an upgrade corrects it."""
    release.start_over()
    release.page.run("Install", 0)
    words = "db deploy/helm/orrery --values site.yaml --set tls.secret=db-certs --wait --set settings.storage"
    page.expect_refusal(f"helm install {words}.compres=true", "db-drain", "compres")
    expect(not cluster.objects("statefulsets,pvc"), "the refused installation has created stores")
    page.shell(f"helm upgrade {words}.compress=true")
    release.expect_stores(3)


def earlier(release: Release) -> None:
    """A release of the chart of 0.4.0 is upgraded in place, with its values."""
    release.start_over()
    release.page.run("Install", 0)
    page.shell(f"mkdir earlier && tar -C earlier -xf {layout.EARLIER_CHART}\n"
               "helm install db earlier/deploy/helm/orrery --values site.yaml --wait "
               "--set tls.secret=db-certs,settings.placement.versions_kept_ms=20m")
    release.take_into_use()
    with release.loaded():
        page.shell("helm upgrade db deploy/helm/orrery --reuse-values --wait")
        release.expect_stores(3)
    expect(ctl("config", "show")["versions_kept_ms"] == "1200000", "the cluster has lost a setting")


def reinstall(release: Release) -> None:
    """Uninstalling keeps the volumes. A new installation finds the cluster on them, or names the pods that it lacks."""
    release.need()
    release.page.run("Uninstalling", 0)
    eventually("the end of the pods", lambda: not cluster.pods())
    release.page.run("Install", 1)
    kubectl("wait", "--for=condition=Complete", "job/db-init", "--timeout=300s")
    page.shell("helm upgrade db deploy/helm/orrery --reuse-values --set stores=4 --wait")
    release.page.run("Uninstalling", 0)
    eventually("the end of the pods", lambda: not cluster.pods())
    page.shell("helm install db deploy/helm/orrery --values site.yaml --set tls.secret=db-certs")
    kubectl("wait", "--for=condition=Failed", "job/db-init", "--timeout=300s")
    expect("db-3" in kubectl("logs", "job/db-init"), "the installation does not name the missing pod")
    for count in (4, 3):
        page.shell(f"helm upgrade db deploy/helm/orrery --reuse-values --set stores={count} --wait")
    release.expect_stores(3)
    release.redis.check_acknowledged()


def bank_accounts() -> str:
    return kubectl("exec", "db-0", "--", "orrery", "kv", "scan", "--txn", "--prefix", "orrery-workload/", "-o", "json")


def recovery(release: Release) -> None:
    """After the loss of two volumes, the manual's steps recover the cluster from the third, and say what they may lose."""
    release.install()  # The manual names the founders' ids.
    ctl("checksum")  # The survivor then has every acknowledged write.
    kubectl("delete", "pvc/data-db-1", "pvc/data-db-2", "pod/db-1", "pod/db-2", "--now")
    said = release.page.run("Recovering from a lost majority", count=3)
    expect("MAY HAVE LOST ACKNOWLEDGED WRITES" in said, f"the plan does not say what may be lost: {said}")
    release.expect_stores(3)
    eventually("three members of the placement driver", lambda: len(ctl("member", "list")["members"]) == 3)
    release.redis.check_acknowledged()


def list_backups(*words: str) -> str:
    return str(capture(["kubectl", "exec", "deploy/db-backup", "--", "orrery", "backup", "list", "/backup/orrery", *words,
                        "--key-file", "/master-key/master.key"], 60).output)


def finished_backups() -> set[str]:
    return {backup["id"] for backup in json.loads(list_backups("-o", "json") or "[]") if backup["state"] == "finished"}


def restorable_seconds() -> int:
    """The latest moment that the follower has stored, or 0."""
    metrics = list_backups("--metrics")
    return max((int(line.split()[-1]) for line in metrics.splitlines() if line.startswith("orrery_backup_restorable")), default=0)


def restore(release: Release) -> None:
    """After the loss of every volume, a new installation restores a scheduled backup and the changes after it."""
    release.need()
    with release.loaded():
        release.page.run("Backups")
        eventually("the follower's first backup", restorable_seconds)
        first = finished_backups()
        page.shell("helm upgrade db deploy/helm/orrery --reuse-values --wait "
                   "--set 'backup.fullEverySeconds=10,backup.keepDays=0,backup.flags={--keep=1,--hold=60}'")
        eventually("a scheduled backup instead of the first", lambda: (now := finished_backups()) and not now & first)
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
