"""What the tests of this folder share. Each is run as `x_test.py BUILD [CLASS.TEST...]`."""

import json
import pathlib
import sys
import tempfile
import unittest

from common import wait_for
from faulty_cluster import FaultyCluster

BUILD = pathlib.Path(sys.argv[1]).resolve()
ORRERY = BUILD / "orrery"


class ClusterCase(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="orrery_operations_")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def found(self, settings="", *words):
        self.cluster = FaultyCluster(self.folder, ORRERY, settings)
        self.addCleanup(self.cluster.kill_all)
        self.cluster.found(*words)
        return self.cluster

    def orrery(self, *words):
        return self.cluster.run(ORRERY, *words)

    def regions(self):
        return json.loads(self.orrery("ctl", "region", "list", "-o", "json"))

    def until(self, what, condition):
        wait_for(what, 120, condition)


def main():
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
