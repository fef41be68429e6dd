"""What ci/coverage runs, and what it makes of gcovr's figures."""
import unittest
from unittest import mock

from common import Failure
from nightly import branch_coverage, coverage


def sums(**covered):
    folders = {*coverage.GATED, *coverage.GOAL_FOLDERS}
    files = [{"filename": f"{name}/x/a.cc", "line_covered": covered.get(name, 95), "line_total": 100} for name in folders]
    return coverage.summarise(files, coverage.product_folders())


class Coverage(unittest.TestCase):
    def test_every_product_folder_is_reported(self):
        self.assertLessEqual({"api", "cli", "client", "embedded", "raft/kv", "pd", "raft/core", "server/redis", "server"},
                             set(sums()))
        self.assertNotIn("faults", sums())
        self.assertEqual(coverage.goal_words("cli", *sums()["cli"]), "not in the simulator")

    def test_a_missed_goal_is_named(self):
        words, code = coverage.judge(sums(txn=89), 90, 200, [])
        self.assertIn("raft/region 95.0, raft/kv 95.0, txn 89.0 (MISSED), pd 95.0", words)
        self.assertEqual(code, 0)

    def test_the_threshold_a_failed_seed_and_an_unseen_folder_fail(self):
        self.assertEqual(coverage.judge(sums(storage=70), 90, 200, [])[1], 1)
        self.assertEqual(coverage.judge(sums(), 90, 200, ["disks seed 1"])[1], 1)
        with self.assertRaisesRegex(Failure, "no lines of raft/kv"):
            coverage.judge({**sums(), "raft/kv": [0, 0]}, 90, 200, [])

    def test_without_time_each_scenario_still_runs_once(self):
        with mock.patch.object(coverage, "simulate", return_value=(0, {})) as simulate:
            self.assertEqual(coverage.run_seeds("sim", ["a", "b", "c"], 100, 1, seconds=0), (3, []))
        self.assertEqual(sorted(call.args[1] for call in simulate.call_args_list), ["a", "b", "c"])

    def test_seeds_start_where_they_are_told(self):
        with mock.patch.object(coverage, "simulate", return_value=(0, {})) as simulate:
            coverage.run_seeds("sim", ["a", "b"], 100, 1, seconds=0, first_seed=501)
        self.assertEqual([call.args[1:] for call in simulate.call_args_list], [("b", 501), ("a", 502)])


class Branches(unittest.TestCase):
    def decisions(self, source, *counts):
        """Every line has the same branches; None stands for one that an exception takes."""
        branches = [{"count": count or 0, "throw": count is None} for count in counts]
        entry = {"lines": [{"line_number": number + 1, "branches": branches} for number in range(source.count("\n") + 1)]}
        return [(one.line, one.taken, one.outcomes) for one in branch_coverage.decisions(entry, source)]

    def test_a_call_that_may_throw_is_no_branch(self):
        self.assertEqual(self.decisions("if (F() && b) return;", 5, None, 3, 2, 3, 0), [(1, 3, 4)])

    def test_the_instances_of_a_template_count_as_one(self):
        entry = {"lines": [{"line_number": 1, "branches": [{"count": count, "throw": False} for count in counts]}
                           for counts in ([1, 0], [0, 2], [])]}
        self.assertEqual([(one.taken, one.outcomes) for one in branch_coverage.decisions(entry, "if (a) F();")], [(2, 2)])

    def test_only_conditions_count_and_not_those_that_propagate_errors(self):
        source = ("Text a = F(b);  // if (x)\nORRERY_RETURN_IF_ERROR(F(a || b));\nif (!read.ok()) return read.status();\n"
                  "return a ||\n  b;\nif (!read.ok()) Retry();")
        self.assertEqual(self.decisions(source, 1, 0), [(4, 1, 2), (5, 1, 2), (6, 1, 2)])


if __name__ == "__main__":
    unittest.main()
