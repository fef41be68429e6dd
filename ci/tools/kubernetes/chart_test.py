"""The Helm chart renders, and refuses bad values by name. ci/kubernetes runs it."""
import re
import sys
import unittest

import pinned
from common import ROOT, capture, say

CHART = ROOT / "deploy" / "helm" / "orrery"
GOOD = "image.repository=registry.example/orrery,tls.secret=certs"


def helm(*words, values="", name="db"):
    return capture([pinned.find("helm"), "template", name, CHART, "--kube-version=1.34.0", "--set", GOOD, "--set", values,
                    *words])


def rendered(*words, values=""):
    """The text of each object by its kind and name."""
    done = helm(*words, values=values)
    assert done.exit_code == 0, done.errors
    found = [(re.search(r'\nkind: (\w+)\nmetadata:\n  name: "(.*)"', text), text) for text in done.output.split("\n---")]
    return {f"{head[1]}/{head[2]}": text for head, text in found if head}


class Chart(unittest.TestCase):
    def test_the_versions_are_those_of_the_project(self):
        version = re.search(r"project\(orrery VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
        self.assertEqual(re.findall(r"(?m)^(?:version|appVersion): (.*)", (CHART / "Chart.yaml").read_text()), [version] * 2)
        self.assertIn(f"orrery:{version}\n", (ROOT / "deploy/campaign/cronjob.yaml").read_text())

    def test_the_defaults_are_secure_and_keep_stores_apart(self):
        objects = rendered()
        self.assertCountEqual(objects, ["StatefulSet/db", "Service/db", "Service/db-stores", "PodDisruptionBudget/db",
                                        "ConfigMap/db-settings", "Job/db-init", "Job/db-drain", "Job/db-remove"])
        user, group = re.search(r"USER (\d+):(\d+)", (ROOT / "deploy/container/Containerfile").read_text()).groups()
        for part in ("auth.required=true", "scheme: HTTPS", "podAntiAffinity", "host=$(NODE)", f"runAsUser: {user}",
                     f"fsGroup: {group}"):
            self.assertIn(part, objects["StatefulSet/db"])
        self.assertNotIn("public_metrics", objects["StatefulSet/db"])
        self.assertNotIn("store-any.key", objects["Job/db-init"])

    def test_only_an_installation_founds_and_restores(self):
        restoring = "restore.to=latest,backup.url=s3://bucket/db,stores=4"
        self.assertRegex(rendered(values=restoring)["Job/db-init"],
                         r"(?s)- restore\s+- s3://bucket/db\s+- --to\s+- latest.*- install.*--stores=4")
        self.assertNotIn("Job/db-init", rendered("--is-upgrade", values=f"{restoring},backup.follow=true"))
        self.assertNotIn("Job/db-init", rendered(values="init=false"))

    def test_only_an_installation_or_a_setting_gives_redis_cluster_clients_their_port(self):
        self.assertIn("--set=redis.cluster_address=7379", rendered()["StatefulSet/db"])
        self.assertNotIn("cluster_address", rendered("--is-upgrade")["StatefulSet/db"])
        chosen = rendered("--is-upgrade", values="settings.redis.cluster_address=7000,external.domain=db.example")
        self.assertIn("--set=redis.cluster_address=7000", chosen["StatefulSet/db"])
        self.assertIn("{name: redis-cluster, port: 7000}", chosen["Service/db-0"])
        self.assertNotIn("cluster_address", chosen["ConfigMap/db-settings"])

    def test_shards_get_their_flag_their_ports_and_their_monitors(self):
        self.assertNotIn("--shards", rendered()["StatefulSet/db"])
        objects = rendered(values="shards=3,external.domain=db.example,monitoring.prometheus=true")
        for name, part in (("StatefulSet/db", "--shards=3"), ("StatefulSet/db", "{name: status-2, containerPort: 7782}"),
                           ("Job/db-drain", "--shards=3"), ("Service/db-0", "{name: tikv-2, port: 20162}"),
                           ("PodMonitor/db", "port: status-2"), ("PodMonitor/db", 'replacement: "${1}-shard-2"')):
            self.assertIn(part, objects[name])
        for cpu, shards in (("requests.cpu=500m", 1), ("requests.cpu=2500m", 2), ("requests.cpu=4", 4), ("limits.cpu=8", 8)):
            self.assertIn(f"--shards={shards}\n", rendered(values=f"shards=auto,resources.{cpu}")["Job/db-drain"])
        self.assertIn("shards", helm(values="shards=all").errors)

    def test_scaling_changes_no_pod(self):
        three, five = (rendered(values=f"stores={count}")["StatefulSet/db"] for count in (3, 5))
        self.assertEqual(three.replace("replicas: 3", "replicas: 5"), five)

    def test_settings_become_toml(self):
        stores = rendered("--set-json", 'settings={"raft": {"log_entries_max": 20000000}, "placement": {"leader_zones": ["a"]}}')
        self.assertIn("--set=raft.log_entries_max=20000000", stores["StatefulSet/db"])
        self.assertIn(r'shared: "placement.leader_zones=[\"a\"]"', stores["ConfigMap/db-settings"])
        for job in ("Job/db-drain", "Job/db-init", "Job/db-remove"):
            self.assertRegex(stores[job], r"--set=placement.leader_zones=.*\s+.*--set=raft.log_entries_max")

    def test_repairs_and_the_cluster_s_settings_change_no_pod(self):
        changed = rendered(values="repair=true,settings.placement.replicas=3,settings.redis.standalone=true")
        self.assertEqual(changed["StatefulSet/db"], rendered()["StatefulSet/db"])
        self.assertIn('repair: ""', changed["ConfigMap/db-settings"])
        self.assertNotIn("Job/db-remove", changed)

    def test_the_values_that_chart_0_4_0_lacks_may_be_missing(self):
        newer = ("repair", "podAnnotations", "serviceAccountName", "priorityClassName", "runAsUser", "runAsGroup", "external",
                 "backup.fullEverySeconds", "backup.keepDays")
        following = "backup.follow=true,backup.claim=a"
        self.assertEqual(rendered(values=",".join([following, *(f"{name}=null" for name in newer)])), rendered(values=following))

    def test_argo_cd_runs_every_job_as_a_hook_and_the_first_needs_no_issued_certificate(self):
        objects = rendered(values="tls.secret=,tls.issuer=ca")
        for job, phase in (("drain", "PreSync"), ("init", "Sync"), ("remove", "PostSync")):
            self.assertIn(f"argocd.argoproj.io/hook: {phase}\n", objects[f"Job/db-{job}"])
            self.assertEqual("optional: true" in objects[f"Job/db-{job}"], job == "drain")

    def test_the_options_add_their_objects(self):
        objects = rendered(values="tls.secret=,tls.issuer=ca,tls.hosts={db.example},backup.follow=true,backup.url=s3://bucket,"
                                  "backup.keepDays=7,external.domain=out.example,external.annotations.name=$(HOST),"
                                  "backup.secret=aws,monitoring.prometheus=true,monitoring.dashboard=true,monitoring.labels.a=b")
        self.assertIn('"db.example"', objects["Certificate/db-store-any"])
        self.assertIn('"*.out.example"', objects["Certificate/db-store-any"])
        self.assertRegex(objects["Service/db-2"], r'(?s)"name":"db-2.out.example".*LoadBalancer.*pod-name: db-2')
        self.assertIn("--keep-days=7", objects["Deployment/db-backup"])
        self.assertNotIn('job="orrery"', objects["PrometheusRule/db"])
        self.assertIn("orrery://user/root", objects["Certificate/db-user-root"])
        self.assertIn('secretRef: {name: "aws"}', objects["Deployment/db-backup"])
        self.assertIn('replacement: "default/db"', objects["PodMonitor/db"])
        self.assertIn('up{job="default/db"}', objects["PrometheusRule/db"])
        self.assertEqual(objects["PrometheusRule/db"].count("alert: "),
                         (CHART / "monitoring/alerts.yml").read_text().count("alert: "))
        self.assertRegex(objects["ConfigMap/db-dashboard"], r"(?s)\n    a: b\n.*schemaVersion")

    def test_bad_values_are_refused_by_name(self):
        for values, name in {
            "stores=2": "stores", "stores=many": "stores", "replicas=5": "replicas", "volume.size=100": "volume.size",
            "volume.size=100GB": "volume.size", "image.repository=": "image.repository", "tls.secret=": "tls.issuer",
            "image.repository=orrery:1": "image.repository", "image.pullPolicy=never": "image.pullPolicy",
            "tls.insecure=true": "tls.insecure", "tls.secrets=a": "secrets", "tls.hosts={a}": "tls.hosts",
            "settings.auth.required=false": "auth", "settings.placement.replicas=5": "settings.placement.replicas",
            "resources.limits.memory=4GiB": "limits.memory", "backup.follow=true": "backup.claim",
            "restore.to=latest,backup.claim=a,backup.follow=true": "backup.follow", "stopWaitSeconds=0": "stopWaitSeconds",
            "restore.to=latest,backup.claim=a,init=false": "init=true", "backup.url=/mnt": "backup.url",
            "image.tag=0.4.0": "image.tag", "runAsUser=0": "runAsUser",
            "tls.secret=,tls.insecure=true,external.domain=a": "external.domain",
        }.items():
            with self.subTest(values):
                done = helm(values=values)
                self.assertEqual((done.exit_code, done.output), (1, ""))
                self.assertRegex(done.errors.partition("Error:")[2], name)  # Helm writes a path with dots or with slashes.
        self.assertIn("release's name", helm(name="my.db").errors)


if __name__ == "__main__":
    if not pinned.find("helm"):
        say("skipped: no Helm: it is not on the PATH, and there is no micromamba to install it")
        sys.exit(77)
    unittest.main()
