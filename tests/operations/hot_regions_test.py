"""A region with too much load for one store is split, and its parts get different leaders."""

import json
import subprocess

from cluster_case import ORRERY, ClusterCase, main
from common import start, stop


class HotRegions(ClusterCase):
    def finished(self, reason: str) -> bool:
        operators = json.loads(self.orrery("ctl", "operator", "list", "-o", "json"))
        return any(row["state"] == "finished" and reason in row["reason"] for row in operators)

    def leaders_of_load(self) -> set[int]:
        """All regions but the last, which holds transactional data, have keys of the benchmark."""
        return {region["leader"] for region in self.regions()[:-1] if region["leader"]}

    def test_a_hot_region_is_split_and_spread(self) -> None:
        cluster = self.found()
        # Without the balance of leaders, only load makes the placement driver hand one over.
        self.orrery("ctl", "config", "set", "hot_requests=50", "balance_leaders=false")
        load = start([ORRERY, "bench", "get", "--config", cluster.config, "--clients", 8, "--rate", 500, "--seconds", 600],
                     stdout=subprocess.DEVNULL)
        self.addCleanup(stop, load)
        self.until("the region is split for its load", lambda: self.finished("is too hot for one store"))
        self.until("its parts have different leaders", lambda: len(self.leaders_of_load()) > 1)
        self.assertIsNone(load.poll())
        cluster.check_running()


if __name__ == "__main__":
    main()
