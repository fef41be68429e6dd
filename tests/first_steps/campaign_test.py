"""The steps of campaign.yml with the real simulator, a local repository and a stand-in for `gh`: campaign_test.py BUILD"""
import json
import pathlib
import shutil
import sys
import tempfile
import unittest

from campaigns.failures import system
from campaigns.issues_test import GH
from common import ROOT
from stand_ins import Project

BUILD = pathlib.Path(sys.argv[1]).resolve()
SCENARIO = 'title = "t"\nworkload = [{ name = "set", clients = 2, pause_seconds = [0.01, 0.1] }]\n[run]\nsafety_seconds = 0.5\n'
ENDLESS = SCENARIO.replace("= 0.5", "= 20") + "events_max = 1000\n"  # Every seed fails.
CANARY = (ROOT / "workloads" / "scenarios" / "canary.toml").read_text()


class Nights(unittest.TestCase):
    def setUp(self):
        self.project = Project(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())), {
            "faults/known_failures.toml": "", "workloads/scenarios/tiny.toml": SCENARIO,
            "workloads/scenarios/canary.toml": CANARY})
        self.project.stand_in("gh", GH)
        (self.project.root / "build").mkdir()
        (self.project.root / "build" / "release").symlink_to(BUILD)
        self.summary = self.project.programs / "summary"

    def step(self, command, code=0):
        done = self.project.run(*command.split(), ORRERY_NO_BUILD="1", GITHUB_STEP_SUMMARY=str(self.summary))
        self.assertEqual(done.exit_code, code, f"{command}: {done.output}{done.errors}")
        return done.output + done.errors

    def shard(self, shard, run, minutes=10):
        self.step(f"campaign shard {shard} --run {run} --minutes {minutes} --seeds 2")

    def saved(self):
        """The subjects of the branch's commits, the oldest first."""
        return self.project.git("-C", self.project.origin, "log", "--all", "--reverse", "--format=%s").splitlines()

    def test_from_a_first_night_to_an_issue_and_its_replay(self):
        self.assertIn("give --new-history", self.step("campaign prepare", 1))
        self.step("campaign prepare --new-history")
        self.step("campaign merge --push --new-history", 15)  # No shard has run.
        self.assertIn("give --new-history", self.step("campaign merge --push", 1))
        self.shard("0/2", "first")
        self.step("campaign merge --new-history", 15)
        self.assertEqual(self.saved(), [])
        self.shard("1/2", "first")
        self.step("campaign merge --push --new-history")
        self.assertIn("is unchanged", self.step("campaign merge --push"))
        self.assertEqual(self.saved(), [f"{system()}: verdict: ok (0)"])
        self.assertIn("```text\nverdict: ok (0)", self.summary.read_text())
        self.assertIn("issues opened: 0", self.step("issues"))

        self.project.commit({"workloads/scenarios/tiny.toml": ENDLESS})
        self.step("campaign prepare")
        self.shard("0/1", "second", minutes=2)  # The shrinker uses all of its tenth.
        hook = self.project.origin / "hooks" / "pre-receive"
        shutil.copy(shutil.which("false"), hook)
        self.assertIn("merge again", self.step("campaign merge --push", 1))
        hook.unlink()
        self.step("campaign merge --push", 11)
        self.assertEqual(len(self.saved()), 2)
        self.assertIn("issues opened: 1", self.step("issues"))
        (issue,) = json.loads((self.project.programs / "issues.json").read_text())
        (command,) = (line for line in issue["body"].splitlines() if line.startswith("ci/replay "))
        self.assertRegex(self.step(command.removeprefix("ci/"), 11), r"/orrery-sim replay /.*\.capsule\n")
        self.assertEqual(self.project.git("status", "--porcelain"), "")

        self.project.origin.rename(self.project.origin.with_name("moved"))
        self.assertIn("cannot ask origin", self.step("campaign prepare --new-history", 1))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
