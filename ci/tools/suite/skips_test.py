"""A test that did not run is never counted as passed."""
import pathlib
import subprocess
import sys
import tempfile
import unittest

from common import ROOT
from score import Score
from suite.catalog import Test, declared_tests
from suite.pool import run_pool

TESTS = """
add_test(passes /bin/true)
add_test(has_no_program /no/such/program)
add_test(skips /bin/sh -c "echo skipped: no Go; exit 77")
set_tests_properties(skips PROPERTIES SKIP_RETURN_CODE 77)
"""


class Skips(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def score(self, may_skip):
        (self.folder / "CTestTestfile.cmake").write_text(TESTS)
        score = Score(may_skip)
        run_pool(score, self.folder, list(declared_tests(self.folder)))
        return score

    def client_test(self, language):
        return subprocess.run([sys.executable, ROOT / "tests/clients/clients_test.py", "orrery", self.folder, language],
                              env={"PATH": str(self.folder)}, capture_output=True, text=True)

    def test_a_skip_is_counted_apart(self):
        self.assertEqual(self.score(may_skip=True).last_line(), "1 passed, 1 failed, 1 skipped")

    def test_in_ci_a_skip_fails_with_its_reason(self):
        score = self.score(may_skip=False)
        self.assertEqual(score.last_line(), "1 passed, 2 failed")
        self.assertIn("test skips did not run: no Go", score.failures)

    def test_only_chosen_tests_run_and_one_that_cannot_start_fails(self):
        (self.folder / "CTestTestfile.cmake").write_text(TESTS)
        score = Score(may_skip=True)
        run_pool(score, self.folder, [next(declared_tests(self.folder)),
                                      Test("unknown", ["true"], {"REQUIRED_FILES": "/no/such"}),
                                      Test("good", ["test", "a b", "=", "a b"]), Test("bad", ["false"])])
        self.assertEqual((score.passed, score.failures), (2, ["test unknown: notrun", "test bad: fail"]))

    def test_the_summary_says_why_a_test_failed(self):
        (self.folder / "CTestTestfile.cmake").write_text(TESTS)
        score = Score(may_skip=True)
        run_pool(score, self.folder, [Test("bad", [sys.executable, "-c", "assert 1 == 2, 'one is not two'"])])
        self.assertEqual(score.failures, ["test bad: fail: AssertionError: one is not two"])

    def test_a_script_that_ends_without_its_counts_fails(self):
        score = Score(may_skip=False)
        score.add_script("good", 0, ["5 passed, 0 failed"])
        score.add_script("bad", 1, ["noise", "FAILED a", "FAILED b", "1 passed, 2 failed"])
        score.add_script("unbuilt", 1, ["building release failed"])
        score.add_script("killed", 137, ["9 passed, 0 failed"])
        self.assertEqual(score.last_line(), "6 passed, 4 failed")
        self.assertEqual(score.failures[:2], ["a", "b"])

    def test_a_missing_toolchain_skips(self):
        for language in ("go", "rust", "java"):
            self.assertEqual(self.client_test(language).returncode, 77, language)

    def test_a_compile_error_fails(self):
        for tool in ("go", "cargo", "mvn", "java", "openssl"):
            (self.folder / tool).write_text('#!/bin/sh\nfor word; do case $word in build | package) exit 1;; esac; done\n')
            (self.folder / tool).chmod(0o755)
        for language in ("go", "rust", "java"):
            done = self.client_test(language)
            self.assertEqual(done.returncode, 1, language)
            self.assertIn("does not build", done.stderr)


if __name__ == "__main__":
    unittest.main()
