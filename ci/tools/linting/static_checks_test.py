"""Which files the static checks see, and that each tool rejects a faulty one."""
import os
import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock

from common import ROOT
from linting import clang_tidy, static_checks
from linting.added_files import NoHistory, added_files, recently_changed


class InFolder(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()

    def write(self, name, text):
        (self.folder / name).write_text(text)
        return os.path.relpath(self.folder / name, ROOT)


def lines(word):
    return "".join(f"{word} {number} {word}\n" for number in range(100))


class AddedFiles(InFolder):
    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", *words], cwd=self.folder,
                       check=True, capture_output=True)

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-m", "step")

    def setUp(self):
        super().setUp()
        self.git("init")
        self.write("old.h", lines("old"))
        self.commit()
        self.git("tag", "release")

    def test_new_files_count_whether_committed_moved_or_untracked(self):
        self.write("old.h", lines("old") + "changed\n")
        self.write("new.h", lines("new"))
        self.commit()
        self.git("mv", "new.h", "new name.h")
        self.write("untracked.py", "")
        self.assertEqual(added_files(self.folder, "release"), ["new name.h", "untracked.py"])

    def test_a_moved_file_stays_old_however_it_changes_later(self):
        self.git("mv", "old.h", "moved.h")
        self.commit()
        self.write("moved.h", lines("rewritten"))
        self.commit()
        self.assertEqual(added_files(self.folder, "release"), [])
        self.write("old.h", lines("another"))
        self.assertEqual(added_files(self.folder, "release"), ["old.h"])

    def test_a_move_may_leave_a_forwarding_header(self):
        self.git("mv", "old.h", "moved.h")
        self.write("old.h", '#include "moved.h"\n')
        self.commit()
        self.assertNotIn("moved.h", added_files(self.folder, "release"))

    def test_recent_changes_are_the_last_commit_and_uncommitted_work(self):
        self.write("earlier.h", lines("earlier"))
        self.commit()
        self.write("last.h", lines("last"))
        self.git("mv", "old.h", "moved.h")
        self.commit()
        self.write("untracked.h", "")
        self.assertEqual(recently_changed(self.folder), ["last.h", "untracked.h"])

    def test_missing_history_is_not_an_empty_list(self):
        with self.assertRaisesRegex(NoHistory, "unshallow"):
            added_files(self.folder, "0123456")


class Tools(InFolder):
    def tidy(self, *files, analyzed=()):
        """Leaves the number of clang-tidy's runs in self.runs."""
        with (mock.patch.object(clang_tidy, "CACHE", self.folder / "cache"),
              mock.patch.object(clang_tidy, "capture", wraps=clang_tidy.capture) as capture):
            findings = clang_tidy.Checker(list(files), {}, analyzed).findings(1)
        self.runs = capture.call_count
        return "\n".join(findings)

    def programs(self, count):
        return [self.write(f"p{number}.cc", "int main() { return 0; }\n") for number in range(count)]

    def test_ruff_checks_tests_too(self):
        self.assertIn("F401", "".join(static_checks.run_ruff([self.write("a_test.py", "import os\n")])))

    def test_unformatted_files_are_named(self):
        self.write(".clang-format", "BasedOnStyle: Google\n")
        self.write("good.cc", "int F() { return 1; }\n")
        self.write("bad.cc", "int  F( ) {return 1;}\n")
        found = "".join(static_checks.run_clang_format([], self.folder))
        self.assertIn("bad.cc:1: [format]", found)
        self.assertNotIn("good.cc", found)

    def test_mypy_wants_annotations_except_in_tests(self):
        untyped = "def f(x):\n    return x\n"
        self.assertIn("no-untyped-def", "".join(static_checks.run_mypy([self.write("a.py", untyped)])))
        self.assertEqual(static_checks.run_mypy([self.write("a_test.py", untyped)]), [])

    def test_tsc_wants_types_and_checks_them_across_a_folder(self):
        self.assertIn("TS7006", "".join(static_checks.run_tsc([self.write("a.js", "function f(x) { return x; }\n")])))
        typed = self.write("a.js", "/** @param {number} x */\nfunction f(x) { return x; }\n")
        self.assertRegex("".join(static_checks.run_tsc([typed, self.write("b.js", "f('text');\n")])), r"^\S*b.js\S* error TS2345")

    def test_clang_tidy_reports_on_chosen_files_only_and_sees_changes(self):
        header = self.write("a.h", "inline double Half(int x) { return x / 2.0; }\n")
        source = self.write("a.cc", '#include "a.h"\n')
        self.assertEqual(self.tidy(source, header), "")
        self.write("a.h", "inline double Half(int x) { return x / 2; }\n")
        self.assertEqual(self.tidy(source), "")
        self.assertIn("bugprone-integer-division", self.tidy(source, header))
        self.assertIn("bugprone-integer-division", self.tidy(header))
        self.write("a.h", "no C++\n")
        self.assertIn("clang-diagnostic-error", self.tidy(source))

    def test_an_empty_initializer_is_redundant_only_in_a_constructor(self):
        field = "struct A { A(); };\nstruct B {\n  A a = {};\n};\n"
        self.assertEqual(self.tidy(self.write("a.cc", field)), "")
        found = self.tidy(self.write("a.cc", field + "struct C {\n  C() : a() {}\n  A a;\n};\n"))
        self.assertRegex(found, r"^\S*a\.cc:6:\d+: [^:]*readability-redundant-member-init\]$")

    def test_clean_sources_take_one_run_and_then_none(self):
        sources = self.programs(5)
        self.assertEqual((self.tidy(*sources), self.runs), ("", 1))
        self.assertEqual((self.tidy(*sources), self.runs), ("", 0))

    def test_a_batch_hides_no_finding_and_each_has_its_own_place(self):
        faulty = [self.write("a.cc", "namespace n { int F(); }\nusing n::F;\n"),
                  self.write("q.cc", "\n\ndouble Half(int x) { return x / 2; }")]
        for broken in ([], [self.write("b.cc", "struct {\n")]):
            found = self.tidy(*self.programs(3), *faulty, *broken)
            self.assertRegex(found, r"a\.cc:2:\d+: .*misc-unused-using-decls")
            self.assertRegex(found, r"q\.cc:3:\d+: .*bugprone-integer-division")
            self.assertEqual("clang-diagnostic-error" in found, bool(broken))
            self.assertNotRegex(found, r"p\d\.cc")

    def test_sources_that_collide_in_a_batch_have_no_finding(self):
        self.assertEqual(self.tidy(*(self.write(name, "int F() { return 1; }\n") for name in ("a.cc", "b.cc", "c.cc"))), "")

    def test_the_analyzer_runs_on_named_sources_although_they_passed_without_it(self):
        source = self.write("a.cc", "int F() { int* p = nullptr; return *p; }\n")
        self.assertEqual(self.tidy(source), "")
        self.assertIn("clang-analyzer-core.NullDereference", self.tidy(source, analyzed=[source]))

    def test_an_analyzer_without_time_says_what_is_left_and_goes_on_there(self):
        sources = self.programs(3)
        left = []
        with mock.patch.object(clang_tidy, "CACHE", self.folder / "cache"):
            for _ in sources:
                checker = clang_tidy.Checker(sources, {}, sources)
                self.assertEqual(checker.findings(1, seconds=0), [])
                left.append(len(checker.not_begun))
        self.assertEqual(left, [2, 1, 0])


if __name__ == "__main__":
    unittest.main()
