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


# For each alert: its series while the trouble lasts, and while all is well. The values are in promtool's notation, one a minute.
RULE_CASES = {
    "OrreryStoreDown": ({"up{}": "0x99"}, {"up{}": "1x99"}),
    "OrreryNoStores": ({"up{}": "1x9 stale"}, {"up{}": "0x99"}),
    "OrreryStoreRestarts": ({"orrery_start_time_seconds{}": "1x70 2x4 _ _ 3x4 _ _ 4x20"},
                            {"orrery_start_time_seconds{}": "1x70 2x4 _ _ 3x30"}),
    "OrreryUnhealthy": ({'orrery_health_problems{severity="critical"}': "1x99"},
                        {'orrery_health_problems{severity="warning"}': "1x99"}),
    "OrreryDegraded": ({'orrery_health_problems{severity="warning"}': "1x99"},
                       {'orrery_health_problems{severity="warning"}': "0x87 1x11"}),
    "OrreryNoPlacementLeader": ({"orrery_pd_leads{}": "0x99"}, {"orrery_pd_leads{}": "0x99", 'orrery_pd_leads{a="b"}': "1x99"}),
    "OrreryRegionsWithoutLeader": ({'orrery_regions{role="leaderless"}': "1x99"}, {'orrery_regions{role="leader"}': "1x99"}),
    "OrreryDiskSlow": ({"orrery_disk_slow{}": "1x99"}, {"orrery_disk_slow{}": "0x99"}),
    "OrreryDiskFull": ({"orrery_disk_space_level{}": "1x99"}, {"orrery_disk_space_level{}": "0x99"}),
    "OrreryDiskFilling": ({'orrery_disk_bytes{kind="free"}': "1000-5x99", 'orrery_disk_bytes{kind="reserve"}': "100x99"},
                          {'orrery_disk_bytes{kind="free"}': "1000-1x99", 'orrery_disk_bytes{kind="reserve"}': "100x99"}),
    "OrreryWrongClock": ({"orrery_pd_wrong_clocks{}": "1x99"}, {"orrery_pd_wrong_clocks{}": "0x99"}),
    "OrreryTimeAhead": ({"orrery_pd_time_lead_seconds{}": "11x99"}, {"orrery_pd_time_lead_seconds{}": "3x99"}),
    "OrreryOverloaded": ({'orrery_requests_refused_total{why="busy"}': "0+120x99"},
                         {'orrery_requests_refused_total{why="busy"}': "0+30x99"}),
    "OrrerySlowRequests": ({"orrery_slow_requests_total{}": "0+120x99"}, {"orrery_slow_requests_total{}": "0+30x99"}),
    "OrreryMergeStuck": ({'orrery_regions{role="merging"}': "1x99"}, {'orrery_regions{role="merging"}': "1x74 0 1x24"}),
    "OrreryGarbageCollectionBlocked": ({"orrery_gc_blocked_regions{}": "1x99"}, {"orrery_gc_blocked_regions{}": "0x70 1x29"}),
    "OrreryCleanupBehind": ({"orrery_cleanup_backlog_seconds{}": "0+60x99"}, {"orrery_cleanup_backlog_seconds{}": "600x99"}),
    "OrreryMemoryRefusals": ({"orrery_memory_refusals_total{}": "0+1x99"}, {"orrery_memory_refusals_total{}": "0x85 9x14"}),
    "OrreryCertificateExpires": ({"orrery_certificate_expiry_timestamp_seconds{}": "1200000x99"},
                                 {"orrery_certificate_expiry_timestamp_seconds{}": "1300000x99"}),
    "OrreryFollowerBehind": ({"orrery_restorable_timestamp_seconds{}": "0+60x70 4200x29"},
                             {"orrery_restorable_timestamp_seconds{}": "-120+60x99"}),
    "OrreryBackupOld": ({"orrery_backup_newest_timestamp_seconds{}": "-90000x99"},
                        {"orrery_backup_newest_timestamp_seconds{}": "-80000x99"}),
    "OrreryRestorableMomentOld": ({"orrery_backup_restorable_timestamp_seconds{}": "0+60x20 1200x79"},
                                  {"orrery_backup_restorable_timestamp_seconds{}": "-600+60x99"}),
}


def prometheus_program(name):
    """Debian's, unpacked into the build folder: installing the package would start a server."""
    folder = BUILD / "prometheus"
    if not (folder / "usr/bin" / name).exists():
        folder.mkdir(exist_ok=True)
        must(["apt-get", "download", "prometheus"], "apt-get download prometheus", cwd=folder)
        must(["dpkg-deb", "--extract", max(folder.glob("prometheus_*.deb")), folder], "dpkg-deb")
    return folder / "usr/bin" / name


def rule_test(alert, fires, **series_by_job):
    """A test for promtool: whether the alert fires in minute 90."""
    series = [{"series": name.replace("{", f'{{job="{job}", instance="db-0", '), "values": values}
              for job, of_job in series_by_job.items() for name, values in of_job.items()]
    question = {"expr": f'count(ALERTS{{alertname="{alert}", alertstate="firing"}}) or vector(0)', "eval_time": "90m",
                "exp_samples": [{"labels": "{}", "value": int(fires)}]}
    return {"interval": "1m", "input_series": series, "promql_expr_test": [question]}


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

    def test_each_rule_fires_for_the_trouble_of_its_own_cluster_alone(self):
        self.assertCountEqual(re.findall(r"alert: (\w+)", (MONITORING / "alerts.yml").read_text()), RULE_CASES)
        tests = []
        for alert, (trouble, well) in RULE_CASES.items():
            tests += [rule_test(alert, True, orrery=trouble, other=well), rule_test(alert, False, orrery=well)]
            if not any(name.startswith("orrery_backup") for name in trouble):  # Those belong to no job.
                tests.append(rule_test(alert, False, orrery=well, other=trouble))
        (self.folder / "rules.yml").write_text(json.dumps({"rule_files": [str(MONITORING / "alerts.yml")], "tests": tests}))
        must([prometheus_program("promtool"), "test", "rules", self.folder / "rules.yml"], "promtool")

    def test_every_panel_has_data_and_alerts_fire(self):
        cluster = self.found(launcher=FaultyCluster)
        self.start_prometheus()
        self.orrery("workload", "run", "bank", "--grpc", "--seconds", 1)
        cluster.redis(1, ["SET a b"])
        for protocol in ("grpc", "redis"):
            self.until(protocol, lambda name=protocol: self.query(f'orrery_request_seconds_count{{protocol="{name}"}} > 0'))
        panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
        selectors = re.findall(r"orrery_\w+(?:\{[^}]*\})?", (MONITORING / "alerts.yml").read_text())
        # This cluster has neither certificates nor backups. tls_test and the tests of backups read those series.
        elsewhere = ("orrery_certificate_", "orrery_backup_", "orrery_restorable_")
        selectors = [each for each in selectors if not each.startswith(elsewhere)]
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
