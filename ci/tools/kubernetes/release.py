"""The release `db` of the manual, and what the steps know about it."""

import contextlib
import http.client
import json
import shutil
from typing import Any

from common import fresh_folder
from kubernetes import cluster, layout, page
from kubernetes.cluster import eventually, expect, kubectl
from kubernetes.load import RedisClient, Tally, tls_connection, under_load

SITE = {
    "image": {"repository": layout.IMAGE_REPOSITORY, "tag": layout.IMAGE_TAG, "pullPolicy": "Never"},
    "shareNodes": True, "encryption": {"secret": "db-key"},
    "resources": {"requests": {"cpu": "10m", "memory": "64Mi"}}, "toolResources": {"requests": {"cpu": "10m", "memory": "64Mi"}},
    # With slow snapshots, a store that is ready before it has caught up is noticed.
    "settings": {"limits": {"memory_bytes": "512MiB"}, "storage": {"reserve_bytes": 0},
                 "raft": {"snapshot_bytes_per_second": "256KiB"}}}
BALLAST_VALUES, BALLAST_BYTES = 64, 16384


def ctl(*words: object) -> Any:
    return json.loads(kubectl("exec", "db-0", "--", "orrery", "ctl", *words, "-o", "json"))


def host_of(pod: str) -> str:
    return f"{pod}.db-stores.default.svc.cluster.local"


def stores(state: str) -> dict[str, cluster.Object]:
    """The stores in that state, by the names of their pods."""
    return {store["address"].partition(".")[0]: store for store in ctl("store", "list") if store["state"] == state}


def status_page(pod: str, path: str) -> tuple[int, str]:
    """Asks without credentials. The code is 0 if the pod does not answer."""
    with contextlib.closing(http.client.HTTPConnection(host_of(pod))) as connection:
        try:
            connection.sock = tls_connection(host_of(pod), 7780, host_of(pod))
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.read().decode()
        except OSError as error:
            return 0, str(error)


class Release:
    def __init__(self) -> None:
        self.page = page.Page()
        self.redis = RedisClient()
        self.tally = Tally()
        self.is_installed = False  # With three stores, the user `app` and the keys that `redis` knows.

    def start_over(self) -> None:
        """Leaves an empty Kubernetes, and a reader who has only site.yaml and the master key."""
        self.is_installed = False
        self.redis.close()
        self.redis = RedisClient()
        cluster.wipe()
        cluster.offer_volumes()
        fresh_folder(page.FOLDER)
        (page.FOLDER / "deploy").symlink_to(layout.SOURCE / "deploy")
        (page.FOLDER / "site.yaml").write_text(json.dumps(SITE))
        self.page.run("Encryption")

    def install(self) -> None:
        self.start_over()
        self.page.run("Install", 0)
        self.page.run("Install", 1)
        self.take_into_use()

    def take_into_use(self) -> None:
        shutil.copy(page.FOLDER / "certs" / "ca.pem", page.FOLDER / "db-certs")  # For the bank workload.
        self.add_user()
        for _ in range(BALLAST_VALUES):
            self.redis.write(Tally(), BALLAST_BYTES)
        expect(len(self.redis.acknowledged) == BALLAST_VALUES, "the new cluster does not take writes")
        self.is_installed = True

    def add_user(self) -> None:
        self.page.run("Connecting", 0)
        reply = self.page.run("Connecting", 1).strip()
        expect(reply == "OK", f"redis-cli has printed {reply}")

    def need(self) -> None:
        if not self.is_installed:
            self.install()
        cluster.offer_volumes()

    def loaded(self) -> contextlib.AbstractContextManager[None]:
        return under_load(self.redis, self.tally)

    def expect_stores(self, count: int) -> None:
        """Waits until exactly the pods' stores make up a healthy cluster."""
        cluster.await_ready(count)
        names = [f"db-{number}" for number in range(count)]
        eventually(f"{count} stores", lambda: names == sorted(
            store["address"].partition(".")[0] for store in ctl("store", "list") if store["state"] != "tombstone"))
        ctl("health", "--wait", "--timeout", 300)
