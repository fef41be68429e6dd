"""The steps that install the chart with other values.

Neither cert-manager nor the Prometheus operator runs here. Their kinds of objects are declared without a schema, and the
steps do what those objects ask for.
"""

import base64
import re
from concurrent.futures import ThreadPoolExecutor

from common import must
from kubernetes import cluster, page
from kubernetes.cluster import Object, eventually, expect, kubectl
from kubernetes.load import SERVICE
from kubernetes.release import Release, host_of, status_page
from resp import Redis

USAGES = {"client auth": "clientAuth", "server auth": "serverAuth"}


def declare(group: str, *kinds: str) -> None:
    anything = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    cluster.apply(*({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
                     "metadata": {"name": f"{kind.lower()}s.{group}"},
                     "spec": {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": f"{kind.lower()}s"},
                              "versions": [{"name": "v1", "served": True, "storage": True, "schema": anything}]}}
                    for kind in kinds))
    kubectl("wait", "--for=condition=Established", "crd", "--all")


def issue(request: Object) -> None:
    """Signs with the reader's CA, and makes the Secret as cert-manager does."""
    authority, folder = page.FOLDER / "certs", page.FOLDER / request["secretName"]
    folder.mkdir()
    names = [f"URI:{uri}" for uri in request["uris"]] + [f"DNS:{name}" for name in request.get("dnsNames", [])]
    must(["openssl", "req", "-x509", "-CA", authority / "ca.pem", "-CAkey", authority / "ca.key", "-newkey", "ec", "-noenc",
          "-pkeyopt", f"ec_paramgen_curve:P-{request['privateKey']['size']}", "-keyout", folder / "tls.key",
          "-out", folder / "tls.crt", "-subj", f"/CN={request['commonName']}", "-addext", "basicConstraints=critical,CA:FALSE",
          "-addext", f"subjectAltName={','.join(names)}",
          "-addext", f"extendedKeyUsage={','.join(USAGES[usage] for usage in request['usages'] if usage in USAGES)}"], "openssl")
    kubectl("create", "secret", "generic", request["secretName"], f"--from-file={folder}",
            f"--from-file=ca.crt={authority}/ca.pem")


def issuer(release: Release) -> None:
    """The certificates that the chart asks of cert-manager work, and so does what it tells Prometheus."""
    release.start_over()
    declare("cert-manager.io", "Certificate")
    declare("monitoring.coreos.com", "PodMonitor", "PrometheusRule")
    page.shell("orrery cert ca")
    with ThreadPoolExecutor() as pool:
        installing = pool.submit(release.page.run, "With cert-manager")
        eventually("two Certificates", lambda: installing.done() or len(cluster.objects("certificates")) == 2)
        for certificate in cluster.objects("certificates"):
            issue(certificate["spec"])
        installing.result()
    release.add_user()
    release.page.run("Monitoring")
    release.expect_stores(3)
    (monitor,) = cluster.objects("podmonitors")
    (endpoint,) = monitor["spec"]["podMetricsEndpoints"]
    selector = ",".join(f"{name}={value}" for name, value in monitor["spec"]["selector"]["matchLabels"].items())
    expect(sorted(cluster.pods(selector)) == ["db-0", "db-1", "db-2"], "the PodMonitor does not select the stores")
    secret = endpoint["tlsConfig"]["ca"]["secret"]
    (stored,) = cluster.objects("secrets", f"--field-selector=metadata.name={secret['name']}")
    expect(base64.b64decode(stored["data"][secret["key"]]) == (page.FOLDER / "certs" / "ca.pem").read_bytes()
           and endpoint["tlsConfig"]["serverName"] == host_of("db-0"), "Prometheus could not check the stores' certificate")
    code, metrics = status_page("db-0", endpoint["path"])
    expect(code == 200 and re.search("^orrery_build_info", metrics, re.MULTILINE), f"the metrics answer {code}: {metrics[:200]}")


def insecure(release: Release) -> None:
    """Without TLS and encryption, five stores are founded at once. They have the options for pods, and Services of their own."""
    release.start_over()
    cluster.apply({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "orrery"}},
                  {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "high"}, "value": 9})
    page.shell("helm install db deploy/helm/orrery --values site.yaml --set tls.insecure=true,encryption.secret=,stores=5 --wait "
               "--set runAsUser=2000,runAsGroup=2001,serviceAccountName=orrery,priorityClassName=high,podAnnotations.a=b "
               "--set external.domain=default.svc.cluster.local,external.type=ClusterIP")
    release.expect_stores(5)
    pod = cluster.pods()["db-4"]
    expect((pod["metadata"]["annotations"]["a"], pod["spec"]["serviceAccountName"], pod["spec"]["priority"],
            kubectl("exec", "db-4", "--", "id", "-u").strip()) == ("b", "orrery", 9, "2000"), "a pod lacks its options")
    with Redis(6379, wait=True, host="db-4.default.svc.cluster.local") as redis:
        announced = str(redis("CLUSTER", "SLOTS"))
        expect(re.search(r"db-\d\.default\.svc", announced) and "db-stores" not in announced, f"clients are told {announced}")
    with Redis(6379, wait=True, host=SERVICE) as redis:
        expect([redis("SET", "hello", "world"), redis("GET", "hello")] == ["OK", "world"], "Redis does not answer in plain text")
