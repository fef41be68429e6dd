"""Which program ci/replay runs, in a small project whose `orrery-sim` is a script that says how it was built and called.

tests/first_steps/campaign_test.py runs it with the real program.
"""
import json
import pathlib
import tempfile
import unittest

from campaigns.failures import system
from common import ROOT
from stand_ins import Project

BUILD_FILE = r"""cmake_minimum_required(VERSION 4.4)
project(stand_in LANGUAGES NONE)
execute_process(COMMAND git -C ${CMAKE_SOURCE_DIR} rev-parse --short=12 HEAD OUTPUT_VARIABLE id OUTPUT_STRIP_TRAILING_WHITESPACE)
file(GENERATE OUTPUT orrery-sim CONTENT "#!/bin/sh\necho \"${CMAKE_BUILD_TYPE} (commit ${id}, in $PWD) $*\"\nexit 10\n"
  FILE_PERMISSIONS OWNER_READ OWNER_WRITE OWNER_EXECUTE)
add_custom_target(orrery-sim)
"""
GH = """
if not (folder / "artifact").exists():
    sys.exit("no valid artifacts found to download")
pathlib.Path(words[-1], "orrery-sim").write_text((folder / "artifact").read_text())
"""


class Replay(unittest.TestCase):
    def setUp(self):
        files = {"CMakeLists.txt": BUILD_FILE, "CMakePresets.json": (ROOT / "CMakePresets.json").read_text()}
        self.project = Project(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve(), files)
        self.project.stand_in("gh", GH)
        self.project.stand_in("orrery-sim", "print('(commit 000000000000, of another build)')")
        self.first = self.project.git("rev-parse", "HEAD")

    def record(self, **fields):
        """Pushes a later commit, and a history in which it has failed. The checkout does not have that commit."""
        other = self.project.root.with_name("other")
        self.project.git("clone", "-q", self.project.root, other)
        self.project.git("-C", other, "commit", "-q", "--allow-empty", "-m", "the bug")
        self.commit = self.project.git("-C", other, "rev-parse", "HEAD")
        example = {"run": "77", "build": {"commit": self.commit, "patch": ""}, "scenario": "disks", "seed": 5, "served": False,
                   "capsule": "failures/0000000a/x.capsule", "command": "false", **fields}
        (other / system()).mkdir()
        (other / system() / "failures.json").write_text(json.dumps(
            {"version": 1, "failures": [{"id": "0000000a", "state": "open", "examples": [example]},
                                        {"id": "0000000b", "state": "open", "examples": []}]}))
        for words in ("add -A", "commit -qm history", f"push -q {self.project.origin} HEAD~:refs/heads/main",
                      "checkout -q --orphan campaign-history", "commit -qm history", f"push -q {self.project.origin} HEAD"):
            self.project.git("-C", other, *words.split())

    def replay(self, *words, code=10):
        done = self.project.run("replay", *words)
        self.assertEqual(done.exit_code, code, done.output + done.errors)
        return done.output.splitlines()[-1]

    def test_the_recorded_commit_is_built_beside_the_checkout(self):
        self.record()
        (self.project.root / "CMakeLists.txt").write_text("work in progress")
        self.assertRegex(self.replay("0000000a"), rf"^Release \(commit {self.commit[:12]}, .*\) replay /.*/0000000a/x.capsule$")
        self.assertRegex(self.replay("0000000a", "--debug"),
                         rf"^Debug \(commit {self.commit[:12]}, in .*/replay/tree\) explain /.*x.capsule --break-at violation$")
        (self.project.root / "own.capsule").write_text(f'[build]\ncommit = "{self.first}"\n')
        self.assertIn(f"Release (commit {self.first[:12]}", self.replay("own.capsule"))
        self.assertEqual(self.project.git("rev-parse", "HEAD"), self.first)
        self.assertEqual(self.project.git("status", "--porcelain").split(), ["M", "CMakeLists.txt", "??", "own.capsule"])

    def test_the_night_s_program_is_downloaded_once_and_only_if_it_is_the_recorded_one(self):
        self.record(capsule="")
        artifact = self.project.programs / "artifact"
        artifact.write_text('#!/bin/sh\necho "Downloaded (commit 111111111111,"\n')
        self.assertRegex(self.replay("0000000a"), "^Release ")
        artifact.write_text(f'#!/bin/sh\necho "Downloaded (commit {self.commit[:12]}, $*"\nexit 10\n')
        self.project.take_calls()
        for _ in range(2):
            self.assertRegex(self.replay("0000000a"), "^Downloaded .* run --scenario=disks --seed=5 --scenarios-dir=.*/tree/")
        self.assertEqual([call[:6] for call in self.project.take_calls() if call[0] == "gh"],
                         [["gh", "run", "download", "77", "--name", f"input-{system()}"]])
        self.assertIn("name: input-debian$", (ROOT / ".github" / "workflows" / "campaign.yml").read_text())

    def test_what_cannot_be_replayed_is_named(self):
        self.record(build={"commit": "--help", "patch": ""})
        for words, complaint in (("0000000a", "names no commit"), ("0000000b", "comes from a ledger"),
                                 ("0000000c", "has a failure 0000000c"), ("typo", "neither a file nor"),
                                 ("CMakeLists.txt", "is no capsule"), ("0000000a --history nowhere", "nowhere/failures.json")):
            self.assertIn(complaint, self.replay(*words.split(), code=1))


if __name__ == "__main__":
    unittest.main()
