"""The smoke tests notice a script that is new, fails, or says nothing."""
import pathlib
import tempfile
import unittest

from suite import smoke


class Smoke(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "ci").mkdir()

    def complaint(self, body, mode=0o755):
        (self.root / "ci" / "new").write_text(f"#!/bin/sh\n{body}\n")
        (self.root / "ci" / "new").chmod(mode)
        return smoke.complaint_of(smoke.Run(smoke.CHECKOUT, "new", "done"), self.root)

    def test_a_new_script_needs_a_run(self):
        for name in ("new", "mutants", "packages.txt"):
            (self.root / "ci" / name).touch()
        self.assertEqual(smoke.untested(smoke.scripts_in(self.root / "ci")), ["new"])

    def test_a_run_must_succeed_and_say_what_is_expected(self):
        self.assertIsNone(self.complaint("echo done"))
        self.assertIn("exit 3", self.complaint("echo done; exit 3"))
        self.assertIn("expected /done/", self.complaint("true"))
        self.assertIn("cannot start", self.complaint("echo done", 0o644))


if __name__ == "__main__":
    unittest.main()
