"""Which survivors fail ci/checkers, how its mutants are named and divided, and that its patches apply."""
import pathlib
import tempfile
import unittest
from unittest import mock

from common import ROOT, Failure
from mutation import checker_mutants
from mutation.checker_mutants import PASSES, Outcome, demand_caught, demand_reasons
from mutation.mutant_build import Batch, Build
from mutation.mutant_trial import NEVER_REACHED, REJECTED, UNDECIDED
from mutation.mutation import FALSE, STATEMENT, TRUE, Mutant

PATCH = "--- a/a.cc\n+++ b/a.cc\n@@ -1 +1 @@\n-{}\n+{}\n"
SOURCE = "int main() { return 0; }"


class Rules(unittest.TestCase):
    def test_a_surviving_condition_needs_a_reason(self):
        for why in (PASSES, NEVER_REACHED):
            demand_reasons(Outcome({"a": "a test"}, {"b": why}), {"b"})
            with self.assertRaisesRegex(Failure, f"b: {why}"):
                demand_reasons(Outcome({"a": "a test"}, {"b": why}), set())

    def test_no_reason_excuses_a_condition_that_was_not_tried(self):
        for why in (REJECTED, UNDECIDED):
            with self.assertRaisesRegex(Failure, f"b: {why}"):
                demand_reasons(Outcome({}, {"b": why}), {"b"})

    def test_a_reason_for_a_mutant_that_is_caught_or_gone_fails(self):
        for name in ("caught", "gone"):
            with self.assertRaisesRegex(Failure, f"caught or gone:\n{name}"):
                demand_reasons(Outcome({"caught": "a test"}, {}), {name})

    def test_a_required_mutant_must_be_caught(self):
        outcome = Outcome({"a": "a test"}, {"b": PASSES})
        demand_caught(outcome, {"a"})
        with self.assertRaisesRegex(Failure, "b: every test passes"):
            demand_caught(outcome, {"a", "b"})

    def test_the_parts_hold_every_mutant_once(self):
        self.assertCountEqual([one for part in range(12) for one in checker_mutants.part_of(range(40), f"{part}/12")], range(40))
        for part in ("12/12", "0/0", "3", "-1/2"):
            with self.assertRaisesRegex(Failure, "expected I/N"):
                checker_mutants.part_of(range(40), part)

    def test_repeated_code_is_numbered_by_its_place(self):
        mutants = [Mutant("x/a.cc", line, 1, kind, line, "f()", line, line + 3)
                   for line, kind in ((1, FALSE), (2, STATEMENT), (3, TRUE), (3, FALSE))]
        self.assertEqual({name: one.line for name, one in checker_mutants.by_name(mutants).items()},
                         {"a.cc: f() -> always false": 1, "a.cc: f() -> statement": 2,
                          "a.cc: f() #2 -> always false": 3, "a.cc: f() #2 -> always true": 3})


class Files(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_a_list_needs_one_explanation_for_each_mutant(self):
        path = self.folder / "list.txt"
        path.write_text("# A comment.\na.cc: b | c -> statement | why\n")
        self.assertEqual(checker_mutants.read_list(path), {"a.cc: b | c -> statement": "why"})
        for text in ("a\n", "a | \n", "a | why\na | again\n"):
            path.write_text(text)
            with self.assertRaisesRegex(Failure, "each line must name another mutant"):
                checker_mutants.read_list(path)

    def test_every_patch_of_the_checkers_applies(self):
        for patch in checker_mutants.REQUIRED.parent.glob("*.patch"):
            with self.subTest(patch.name):
                (path, text), *_ = checker_mutants.patched_sources(ROOT, patch).items()
                self.assertNotEqual(text, (ROOT / path).read_bytes())

    def test_a_patch_is_caught_only_if_it_builds_and_a_test_fails(self):
        self.enterContext(mock.patch.object(checker_mutants, "BUILT", self.folder / "out"))
        (self.folder / "a.cc").write_text(SOURCE + "\n")
        made = Build(self.folder, self.folder, [Batch(("g++", "-std=c++23"), "a.o", '#include "a.cc"\n', ("a.cc",))],
                     ["g++", "a.o"], "tests")

        def outcome(old, new):
            (self.folder / "a.patch").write_text(PATCH.format(old, new))
            return "{} {}".format(*checker_mutants.try_patch(made, self.folder / "a.patch"))

        self.assertEqual(outcome(SOURCE, 'int main() { __builtin_puts("TEST CASE:  sums"); return 1; }'), "True sums")
        self.assertEqual(outcome(SOURCE, "int main() {}"), f"False {PASSES}")
        self.assertRegex(outcome(SOURCE, "int main() {"), "^False .* does not compile")
        self.assertRegex(outcome("other text", SOURCE), "^False it does not apply")


if __name__ == "__main__":
    unittest.main()
