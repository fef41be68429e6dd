"""The steps that disturb a running cluster under load."""

import contextlib
import functools
import json
import os
import pathlib
import signal
import ssl
import time
from collections.abc import Iterator

from common import capture, must
from kubernetes import cluster, layout, page
from kubernetes.cluster import eventually, expect, kubectl
from kubernetes.load import tls_connection
from kubernetes.release import Release, ctl, host_of, stores

HELD_SECONDS = 10  # A store that is not held is gone sooner.


def update(release: Release) -> None:
    """A rolling update restarts every store."""
    release.need()
    before = cluster.processes()
    with release.loaded():
        release.page.run("Updating")
        release.expect_stores(3)
    expect(not set(before.values()) & set(cluster.processes().values()), "the update has not restarted every store")
    arguments = pathlib.Path(f"/proc/{process_of('db-0')}/cmdline").read_text()
    expect("limits.slow_request_ms=500" in arguments, f"the store has not got the new setting: {arguments}")


def mistake(release: Release) -> None:
    """A wrong setting is refused, and one of the cluster is applied. Neither restarts a store."""
    release.need()
    before = cluster.processes()
    with release.loaded():
        page.expect_refusal("helm upgrade db deploy/helm/orrery --reuse-values --set settings.raft.tick_ms=0",
                            "db-drain", "tick_ms")
        page.shell("helm upgrade db deploy/helm/orrery --reuse-values --set settings.placement.versions_kept_ms=20m --wait")
        expect(ctl("config", "show")["versions_kept_ms"] == "1200000", "the cluster has not got the new setting")
        release.expect_stores(3)
    expect(cluster.processes() == before, "a store has restarted")


def process_of(pod: str) -> int:
    container = cluster.processes()[pod].rpartition("/")[2]
    return int(pathlib.Path("/run/containerd/io.containerd.runtime.v2.task/k8s.io", container, "init.pid").read_text())


@contextlib.contextmanager
def frozen(process: int) -> Iterator[None]:
    os.kill(process, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(process, signal.SIGCONT)


def disruption(release: Release) -> None:
    """While one store is frozen, another is neither evicted nor stopped."""
    release.need()
    eviction = layout.WORK / "eviction.json"
    eviction.write_text(json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "db-2"}}))
    before = cluster.processes()["db-2"]
    with release.loaded():
        with frozen(process_of("db-0")):
            eventually("a used-up budget", lambda: cluster.objects("pdb")[0]["status"]["disruptionsAllowed"] == 0)
            refusal = capture(["kubectl", "create", "--raw", "/api/v1/namespaces/default/pods/db-2/eviction", "-f", eviction], 60)
            expect("disruption budget" in refusal.errors, f"the eviction was not refused: {refusal.output}{refusal.errors}")
            process = process_of("db-2")
            kubectl("delete", "pod", "db-2", "--wait=false")
            time.sleep(HELD_SECONDS)
            writes = release.tally.writes
            eventually("writes while the pod is held", lambda: release.tally.writes > writes + 10)
            expect(pathlib.Path(f"/proc/{process}").exists(), "the store has stopped, although the cluster needed it")
        eventually("a new pod", lambda: cluster.processes().get("db-2", before) != before)
        release.expect_stores(3)


def dns(release: Release) -> None:
    """While DNS is silent, a store that the cluster needs keeps running, and stops once it is not needed."""
    release.need()
    name_server = int(must(["pidof", "coredns"], "pidof"))
    process = pathlib.Path(f"/proc/{process_of('db-2')}")
    with frozen(name_server):
        with frozen(process_of("db-0")):
            kubectl("delete", "pod", "db-2", "--wait=false")
            time.sleep(3 * HELD_SECONDS)  # A lookup fails within that time.
            expect(process.exists(), "the store has stopped, although the cluster needed it")
        eventually("the stop without DNS", lambda: not process.exists())
    release.expect_stores(3)
    release.redis.check_acknowledged()


def scale(release: Release) -> None:
    """The cluster goes from 3 stores to 5, 3 and 5, and is rolled back to 3."""
    release.need()
    before = cluster.processes()
    with release.loaded():
        first_ids = grow(release)
        release.page.run("Scaling", 1)
        expect(sorted(stores("tombstone")) == ["db-3", "db-4"], "the departed stores were not removed")
        release.expect_stores(3)
        expect(not first_ids & grow(release), "a removed store has returned with its old id")
        release.page.run("Scaling", 2)
        release.expect_stores(3)
    expect(cluster.processes() == before, "scaling has restarted a store")


def shards(release: Release) -> None:
    """Each pod gets a second shard, and loses it again."""
    release.need()
    with release.loaded():
        for count in (2, 1):
            page.shell(f"helm upgrade db deploy/helm/orrery --reuse-values --set shards={count} --wait --timeout 15m")
            cluster.await_ready(3)
            eventually(f"{3 * count} stores are up", functools.partial(are_up, 3 * count))
            ctl("health", "--wait", "--timeout", 300)


def are_up(count: int) -> bool:
    return [store["state"] for store in ctl("store", "list") if store["state"] != "tombstone"] == ["up"] * count


def grow(release: Release) -> set[int]:
    """Returns the ids of the new stores. They get a replica and a seat in PD, so that there is something to take back."""
    release.page.run("Scaling", 0)
    release.expect_stores(5)
    ids = {pod: store["store"] for pod, store in stores("up").items()}
    old = next(member["store"] for member in ctl("member", "list")["members"] if member["store"] != ids["db-4"])
    kubectl("exec", "db-0", "--", "orrery", "ctl", "member", "replace", "--old", old, "--store", ids["db-4"], "--timeout", 120)
    new = {ids["db-3"], ids["db-4"]}
    eventually("data on a new store", lambda: move_data_to(new))
    return new


def move_data_to(new: set[int]) -> bool:
    """Whether the largest region has a replica on one of these stores. If not, it tries to move one, which PD may refuse."""
    region = max(ctl("region", "list"), key=lambda each: each["size_bytes"])
    holders = {peer["store"] for peer in region["peers"]}
    if not holders & new:
        capture(["kubectl", "exec", "db-0", "--", "orrery", "ctl", "region", "move", "--region", region["id"],
                 "--from", min(holders), "--to", min(new), "--timeout", 60], 120)
    return bool(holders & new)


def volume(release: Release) -> None:
    """A pod loses its volume, and is ready only when the cluster can do without another store."""
    release.need()
    before = cluster.volume_of("data-db-2")
    with release.loaded():
        release.page.run("Replacing a volume")
        cluster.await_ready(3)
        ctl("store", "can-stop", "--store", f"{host_of('db-1')}:7700")
        release.expect_stores(3)
    expect(cluster.volume_of("data-db-2") != before, "the pod still has its old volume")


def served_certificate(pod: str) -> bytes | None:
    with tls_connection(host_of(pod), 6379, host_of(pod)) as connection:
        return connection.getpeercert(binary_form=True)


def certificates(release: Release) -> None:
    """The stores take renewed certificates without a restart, and a restarted one is admitted with them."""
    release.need()
    before = cluster.processes()
    with release.loaded():
        release.page.run("Renewing certificates")
        renewed = ssl.PEM_cert_to_DER_cert((page.FOLDER / "renewed" / "store-any.pem").read_text())
        eventually("the renewed certificate", lambda: all(served_certificate(pod) == renewed for pod in before))
        expect(cluster.processes() == before, "the renewal has restarted a store")
        kubectl("delete", "pod", "db-1")
        release.expect_stores(3)
