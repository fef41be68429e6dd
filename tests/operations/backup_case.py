"""What the tests of backups share."""

import json
import random
import re

from cluster_case import ORRERY, ClusterCase
from common import capture
from faulty_cluster import FaultyCluster

USAGE, ABSENT, UNAVAILABLE, STORAGE, REFUSED = 1, 2, 3, 5, 6


def records(count, value_bytes=500):
    draw = random.Random(count)
    return {f"key{i:07}": draw.randbytes(value_bytes // 2).hex() for i in range(count)}


class BackupCase(ClusterCase):
    def setUp(self):
        super().setUp()
        self.location = self.folder / "backups"
        self.clusters = 0

    def cluster_of(self, stores, settings="", pd=True):
        self.clusters += 1
        folder = self.folder / f"cluster-{self.clusters}"
        folder.mkdir()
        cluster = FaultyCluster(folder, ORRERY, settings, stores)
        text = cluster.config.read_text().replace("cluster_id = 7", f"cluster_id = {self.clusters}")
        cluster.config.write_text(text if pd else re.sub(r"(?m)^(roles|redis_address|tikv_address|pd_v2_address).*\n", "", text))
        self.addCleanup(cluster.kill_all)
        cluster.found()
        return cluster

    def load(self, cluster, pairs):
        path = self.folder / "records.tsv"
        path.write_text("".join(f"{key}\t{value}\n" for key, value in pairs.items()))
        cluster.run(ORRERY, "kv", "load", "--format", "tsv", path)

    def dump(self, cluster):
        return cluster.run(ORRERY, "kv", "scan", "-o", "json")

    def back_up(self, cluster, *words):
        return json.loads(cluster.run(ORRERY, "backup", "create", self.location, "-o", "json", *words))

    def local(self, verb, *words):
        return capture([ORRERY, "backup", verb, self.location, *words], 120)

    def listed(self):
        return json.loads(self.local("list", "-o", "json").output)

    def refused(self, cluster, code, words, *command):
        done = capture([ORRERY, *command, "-c", cluster.config], 240)
        self.assertEqual(done.exit_code, code, done.errors)
        self.assertIn(words, done.errors)
