"""How tests are divided into tiers, and that tests/tiers.txt follows those rules."""
import pathlib
import re
import tempfile
import unittest

from common import ROOT, must
from suite import tiers
from suite.catalog import Test, declared_tests, targets_of
from suite.tiers import FIRST, SECOND, THIRD, Cost


def tier(name, cost=None, labels=""):
    return tiers.tier_of(Test(name, [], {"LABELS": labels}), {name: cost} if cost else {})


class Rules(unittest.TestCase):
    def test_the_recorded_time_decides(self):
        self.assertEqual([tier("a", Cost(tiers.FIRST_SECONDS_MAX, 1)), tier("a", Cost(tiers.FIRST_SECONDS_MAX + 0.1, 1)),
                          tier("a", Cost(None, 60)), tier("a", Cost(None, 60.1))], [FIRST, SECOND, SECOND, THIRD])

    def test_a_new_test_runs_for_every_commit(self):
        self.assertEqual(tier("new"), SECOND)

    def test_a_test_with_outside_programs_is_last_however_cheap(self):
        self.assertEqual(tier("a", Cost(1, 1), "computes;outside"), THIRD)

    def test_every_scenario_runs_its_first_seed_on_the_release_build(self):
        self.assertEqual([tier("seed_a_1", Cost(1, 1)), tier("seed_a_1", Cost(None, 99)), tier("seed_a_2", Cost(1, 1)),
                          tier("seed_a_2"), tier("seed_a_3", Cost(1, 1))], [SECOND, SECOND, FIRST, THIRD, THIRD])

    def test_the_file_keeps_the_figures_of_tests_that_exist(self):
        file = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "tiers.txt")
        costs = {"b": Cost(None, 70.5), "a": Cost(0.0, None)}
        tiers.write_costs([Test(name, []) for name in "abc"], {**costs, "gone": Cost(1, 1)}, file)
        self.assertEqual(tiers.read_costs(file), costs)


class Record(unittest.TestCase):
    COLUMN = {name: int(number) for name, number in re.findall(r"^(\w\S*) +(\d) ", tiers.FILE.read_text(), re.MULTILINE)}
    FIRST_TIER = {name for name, number in COLUMN.items() if number == FIRST}

    def test_cmake_and_the_scripts_agree_on_the_first_tier(self):
        costs = tiers.read_costs()
        self.assertEqual(self.FIRST_TIER, {name for name in costs if tier(name, costs[name]) == FIRST})
        self.assertLessEqual(tiers.ALWAYS_FIRST, self.FIRST_TIER)

    def test_the_first_tier_has_unit_tests_of_every_folder(self):
        folders = {}
        for path in must(["git", "ls-files", "*CMakeLists.txt", "*.cmake"], "git ls-files").splitlines():
            names = re.findall(r"^orrery_test\((\w+)\s", (ROOT / path).read_text(), re.MULTILINE)
            folders.setdefault(path.split("/")[0], set()).update(names)
        self.assertLessEqual({"api", "raft", "server", "tests"}, {folder for folder, names in folders.items() if names})
        self.assertEqual([folder for folder, names in folders.items() if names and not names & self.FIRST_TIER], [])


class Catalog(unittest.TestCase):
    def test_a_test_needs_the_programs_that_it_names(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "sub").mkdir()
        (folder / "CTestTestfile.cmake").write_text(f'# A comment.\nadd_test([=[a]=] "{folder}/a" "x y")\nsubdirs("sub")\n')
        (folder / "sub" / "CTestTestfile.cmake").write_text(
            f'add_test([=[b]=] "python3" "{folder}" "{folder}/lab")\n'
            f'set_tests_properties([=[b]=] PROPERTIES  REQUIRED_FILES "{folder}/c;{folder}/d" TIMEOUT "9")\n')
        tests = {test.name: test for test in declared_tests(folder)}
        self.assertEqual(tests["a"].command, [f"{folder}/a", "x y"])
        self.assertEqual(tests["b"].properties["WORKING_DIRECTORY"], f"{folder}/sub")
        known = {"a", "c", "d", "e", "orrery", "orrery-sim"}
        self.assertEqual({name: targets_of(test, folder, known) for name, test in tests.items()},
                         {"a": {"a"}, "b": {"c", "d", "orrery", "orrery-sim"}})


if __name__ == "__main__":
    unittest.main()
