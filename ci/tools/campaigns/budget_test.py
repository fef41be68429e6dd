"""How ci/budget divides a night. nightly/night_test.py checks that the jobs have time for their stages."""
import collections
import json
import os
import re
import tempfile
import unittest

from campaigns import budget
from common import ROOT, capture

WORKFLOWS = {path.stem: path.read_text() for path in (ROOT / ".github" / "workflows").glob("*.yml")}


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

    def planned(self, attempt):
        with tempfile.NamedTemporaryFile("r") as file:
            variables = {"GITHUB_OUTPUT": file.name, "GITHUB_RUN_ID": "77", "GITHUB_RUN_ATTEMPT": str(attempt)}
            done = capture([ROOT / "ci" / "budget", "500"], env=os.environ | variables)
            return done, dict(line.strip().split("=", 1) for line in file)

    def test_the_workflows_read_only_what_the_script_sets(self):
        done, outputs = self.planned(1)
        self.assertRegex(done.output, "never run, .*: processes, analyzer")
        self.assertEqual(json.loads(outputs["releases"]), [12, 13])
        for name, matrix in (("nightly", "jobs"), ("campaign", "shards")):
            workflow = WORKFLOWS[name]
            self.assertEqual(set(re.findall(r"matrix\.(\w+)", workflow)), set(json.loads(outputs[matrix])[0]))
            self.assertLessEqual(set(re.findall(r"budget\.outputs\.(\w+)", workflow)), set(outputs))

    def test_a_night_is_named_by_the_attempt_that_planned_it_and_may_upload_again(self):
        self.assertEqual([self.planned(attempt)[1]["run"] for attempt in (1, 2)], ["77", "77-2"])
        self.assertNotRegex(WORKFLOWS["campaign"], r"(?i)run_id|run_attempt")  # They would differ in a shard that is repeated.
        for use in ("RUN: ", "name: shard-", "pattern: shard-"):
            self.assertIn(use + "${{ needs.plan.outputs.run }}", WORKFLOWS["campaign"])
        for name, workflow in WORKFLOWS.items():
            self.assertEqual(workflow.count("actions/upload-artifact@"), workflow.count("overwrite: true"), name)

    def test_no_job_runs_by_schedule_in_a_fork_that_has_not_asked(self):
        scheduled = [workflow for workflow in WORKFLOWS.values() if "\n  schedule:" in workflow]
        self.assertEqual(len(scheduled), 2)
        for workflow in scheduled:
            plan, *others = re.split(r"\n  [\w-]+:\n", workflow.partition("\njobs:")[2])[1:]
            self.assertIn("github.event_name != 'schedule' || !github.event.repository.fork || vars.NIGHT_MINUTES != ''", plan)
            for job in others:
                self.assertRegex(job, r"needs: \[?plan")
                if re.search(r"(always|cancelled|failure)\(", job.partition("steps:")[0]):  # It would run after a skipped plan.
                    self.assertIn("needs.plan.result == 'success'", job)

    def test_a_wrong_budget_is_refused(self):
        for minutes, complaint in (("8h", "whole number"), ("20", "at least 43"), ("99999", "GitHub allows 256")):
            done = capture([ROOT / "ci" / "budget", minutes])
            self.assertEqual(done.exit_code, 1)
            self.assertIn(complaint, done.output)


if __name__ == "__main__":
    unittest.main()
