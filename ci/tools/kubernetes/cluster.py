"""Asks and changes the Kubernetes of the tests."""

import json
import secrets
import time
from collections.abc import Callable
from typing import Any

from common import Failure, capture, must, say, wait_for
from kubernetes import layout

PATIENCE_SECONDS = 400  # Only ends a hang. It is less than a store's wait before it stops, so that such a wait is noticed.
FREE_VOLUMES = 12
STORES = "app.kubernetes.io/component=store"
Object = dict[str, Any]


def expect(condition: object, complaint: str) -> None:
    if not condition:
        raise Failure(complaint)


def eventually[T](what: str, condition: Callable[[], T | None]) -> T:
    """The first true result. It asks once a second, because most conditions start a process."""
    def ask() -> T | None:
        if not (answer := condition()):
            time.sleep(0.7)
        return answer

    result: T = wait_for(what, PATIENCE_SECONDS, ask)
    return result


def kubectl(*words: object) -> str:
    return str(must(["kubectl", *words], f"kubectl {' '.join(map(str, words))}", PATIENCE_SECONDS))


def objects(*words: object) -> list[Object]:
    return list(json.loads(kubectl("get", *words, "-o", "json"))["items"])


def apply(*items: Object) -> None:
    path = layout.WORK / f"objects-{secrets.token_hex(4)}.json"
    path.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    kubectl("apply", "-f", path)
    path.unlink()


def pods(selector: str = STORES) -> dict[str, Object]:
    return {pod["metadata"]["name"]: pod for pod in objects("pods", "-l", selector)}


def has_condition(thing: Object, name: str) -> bool:
    return any(each["type"] == name and each["status"] == "True" for each in thing["status"].get("conditions", []))


def is_ready(pod: Object) -> bool:
    return has_condition(pod, "Ready") and "deletionTimestamp" not in pod["metadata"]


def processes() -> dict[str, str]:
    """The id of each store's container, which changes with every restart."""
    return {name: pod["status"].get("containerStatuses", [{}])[0].get("containerID", "") for name, pod in pods().items()}


def await_ready(count: int) -> None:
    eventually(f"{count} ready pods", lambda: [is_ready(pod) for pod in pods().values()] == [True] * count)


def volume_of(claim: str) -> str:
    """The name of the claim's folder in layout.VOLUMES."""
    return kubectl("get", "pvc", claim, "-o", "jsonpath={.spec.volumeName}")


def offer_volumes() -> None:
    """Stands in for a provisioner. A volume is a new folder, and is never used for a second claim."""
    free = sum(volume["status"]["phase"] == "Available" for volume in objects("pv"))
    names = [f"volume-{secrets.token_hex(4)}" for _ in range(FREE_VOLUMES - free)]
    for name in names:
        (layout.VOLUMES / name).mkdir(parents=True)
        (layout.VOLUMES / name / "lost+found").mkdir(mode=0o700)
    here = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [layout.NODE]}]}
    apply({"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": "kubernetes.io/no-provisioner",
           "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}},
          *({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
             "spec": {"capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce", "ReadWriteMany"],
                      "storageClassName": "local", "local": {"path": str(layout.VOLUMES / name)},
                      "nodeAffinity": {"required": {"nodeSelectorTerms": [here]}}}} for name in names))


def wipe() -> None:
    """Deletes whatever a step may have made, Helm's records included, without waiting for any store."""
    kubectl("delete", "statefulsets,deployments,replicasets,cronjobs,jobs", "--all", "--cascade=orphan")
    kubectl("delete", "pods", "--all", "--grace-period=1")
    kubectl("delete", "pvc,secrets,configmaps,pdb,controllerrevisions", "--all")
    kubectl("delete", "--raw", "/api/v1/namespaces/default/events")  # One by one, they would take minutes.
    kubectl("delete", "crd", "--all")
    kubectl("delete", "services", "--field-selector=metadata.name!=kubernetes")


def describe() -> None:
    """Prints what helps to understand a failure."""
    say(capture(["kubectl", "get", "pods,pvc,jobs", "-o", "wide"], 60).output)
    say(capture(["kubectl", "get", "events", "--field-selector=type=Warning", "--sort-by=.lastTimestamp"], 60).output[-3000:])
    for pod in capture(["kubectl", "get", "pods", "-o", "name"], 60).output.split():
        log = capture(["kubectl", "logs", pod, "--all-containers"], 60).output
        (layout.LOGS / f"{pod.replace('/', '-')}.log").write_text(log)
        say("\n".join([f"-- {pod}", *log.splitlines()[-12:]]))
