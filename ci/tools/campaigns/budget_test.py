"""How ci/budget divides a night. nightly/night_test.py checks that the jobs have time for their stages."""
import collections
import json
import os
import re
import tempfile
import unittest

from campaigns import budget
from common import ROOT, capture


class Budget(unittest.TestCase):
    def test_no_night_exceeds_its_budget_and_most_of_it_goes_to_seeds(self):
        for minutes in (*range(budget.LEAST_MINUTES, 1200, 7), 6000, 30000):
            releases = set()
            for day in range(12):
                jobs, shards = budget.plan(minutes, day)
                tested = frozenset(shard.debian for shard in shards)
                releases.add(tested)
                seeds = sum(shard.minutes for shard in shards)
                spent = (budget.PLANNING_MINUTES + budget.cost(jobs) + seeds + len(shards) * budget.SETUP_MINUTES
                         + len(tested) * (budget.BUILD_MINUTES + budget.MERGE_MINUTES))
                self.assertTrue(minutes - len(shards) <= spent <= minutes, (minutes, spent))
                self.assertLessEqual(budget.cost(jobs), minutes / 3)
                self.assertTrue(minutes < 600 or seeds > minutes / 2, (minutes, seeds))
                self.assertTrue(all(10 <= shard.minutes <= 120 for shard in shards), shards)
            self.assertEqual(len(releases), 1)

    def test_with_the_default_every_job_has_a_turn_each_week(self):
        turns = collections.Counter(job for day in range(100, 107) for job in budget.plan(budget.DEFAULT_MINUTES, day)[0])
        self.assertCountEqual(turns, budget.JOBS)

    def test_the_workflows_read_only_what_the_script_sets(self):
        with tempfile.NamedTemporaryFile("r") as file:
            done = capture([ROOT / "ci" / "budget", "500"], env={**os.environ, "GITHUB_OUTPUT": file.name})
            outputs = {name: json.loads(value) for name, _, value in (line.partition("=") for line in file)}
        self.assertRegex(done.output, "never run, .*: processes, analyzer")
        self.assertEqual(outputs["releases"], [12, 13])
        for name, matrix in (("nightly", "jobs"), ("campaign", "shards")):
            workflow = (ROOT / ".github" / "workflows" / f"{name}.yml").read_text()
            self.assertEqual(set(re.findall(r"matrix\.(\w+)", workflow)), set(outputs[matrix][0]))
            self.assertLessEqual(set(re.findall(r"budget\.outputs\.(\w+)", workflow)), set(outputs))

    def test_a_wrong_budget_is_refused(self):
        for minutes, complaint in (("8h", "whole number"), ("20", "at least 43"), ("99999", "GitHub allows 256")):
            done = capture([ROOT / "ci" / "budget", minutes])
            self.assertEqual(done.exit_code, 1)
            self.assertIn(complaint, done.output)


if __name__ == "__main__":
    unittest.main()
