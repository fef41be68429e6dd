"""Metrics with their dashboard and alerts, in a real Prometheus, which the first run downloads."""

import json
import re
import subprocess
import urllib.error
import urllib.parse
import urllib.request

from cluster_case import BUILD, ClusterCase, main
from clusters import FaultyCluster
from common import ROOT, free_ports, must, start, stop

MONITORING = ROOT / "deploy" / "monitoring"


def prometheus_program(name):
    """Debian's, unpacked into the build folder: installing the package would start a server."""
    folder = BUILD / "prometheus"
    if not (folder / "usr/bin" / name).exists():
        folder.mkdir(exist_ok=True)
        must(["apt-get", "download", "prometheus"], "apt-get download prometheus", cwd=folder)
        must(["dpkg-deb", "--extract", max(folder.glob("prometheus_*.deb")), folder], "dpkg-deb")
    return folder / "usr/bin" / name


class Prometheus(ClusterCase):
    def start_prometheus(self):
        """Its rules are those that are shipped, except that alerts fire at once."""
        must([prometheus_program("promtool"), "check", "rules", MONITORING / "alerts.yml"], "promtool")
        (self.folder / "alerts.yml").write_text(re.sub(r"for: \w+", "for: 0s", (MONITORING / "alerts.yml").read_text()))
        targets = [f"127.0.0.1:{self.cluster.status_port(store)}" for store in self.cluster.stores]
        (self.folder / "prometheus.yml").write_text(json.dumps({
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": ["alerts.yml"],
            "scrape_configs": [{"job_name": "orrery", "static_configs": [{"targets": targets}]}]}))
        self.prometheus = f"127.0.0.1:{free_ports(1)}"
        command = [prometheus_program("prometheus"), "--config.file=prometheus.yml", "--storage.tsdb.path=metrics",
                   f"--web.listen-address={self.prometheus}"]
        self.addCleanup(stop, start(command, cwd=self.folder, stderr=subprocess.DEVNULL))

    def query(self, expression):
        url = f"http://{self.prometheus}/api/v1/query?" + urllib.parse.urlencode({"query": expression})
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=30) as response:
                return json.load(response)["data"]["result"]
        except urllib.error.URLError:
            return []

    def await_alert(self, name):
        self.until(name, lambda: self.query(f'ALERTS{{alertname="{name}", alertstate="firing"}}'))

    def test_every_panel_has_data_and_alerts_fire(self):
        cluster = self.found(launcher=FaultyCluster)
        self.start_prometheus()
        self.orrery("workload", "run", "bank", "--grpc", "--seconds", 1)
        cluster.redis(1, ["SET a b"])
        for protocol in ("grpc", "redis"):
            self.until(protocol, lambda name=protocol: self.query(f'orrery_request_seconds_count{{protocol="{name}"}} > 0'))
        panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
        selectors = re.findall(r"orrery_\w+(?:\{[^}]*\})?", (MONITORING / "alerts.yml").read_text())
        # This cluster has no certificates, and no store exports the other. tls_test and backup_test read them.
        for name in ("orrery_certificate_expiry_timestamp_seconds", "orrery_backup_newest_timestamp_seconds"):
            selectors.remove(name)
        # These have data only while there is a problem, which their alerts show below.
        selectors = [each for each in selectors if not each.startswith("orrery_health_problems")] + ["orrery_health_ok == 1"]
        for expression in [target["expr"] for panel in panels for target in panel["targets"]] + selectors:
            self.until(expression, lambda asked=expression: self.query(asked))
        self.assertEqual(self.query('ALERTS{severity="critical"}'), [])
        with cluster.fault("size", {1: 1}):
            self.await_alert("OrreryDiskFull")
            self.await_alert("OrreryUnhealthy")
        with cluster.fault("clock", {2: 3600}):
            self.await_alert("OrreryWrongClock")
            self.until("OrreryDegraded", lambda: self.query('ALERTS{alertname="OrreryDegraded", kind="wrong_clock"}'))
        with cluster.fault("hang", {3: 1}):
            self.await_alert("OrreryDiskSlow")
        for store in (2, 3):
            cluster.stop(store, kill=True)
        for name in ("OrreryStoreDown", "OrreryNoPlacementLeader", "OrreryRegionsWithoutLeader"):
            self.await_alert(name)


if __name__ == "__main__":
    main()
