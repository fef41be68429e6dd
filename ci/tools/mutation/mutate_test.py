"""How ci/mutate chooses code, spends its budgets and classes mutants. mutant_sites_test.py tests the generator."""
import collections
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import mix
from common import Failure
from mutation import mutant_trial, mutate
from mutation.mutant_trial import CAUGHT, NEVER_DIFFERS, NEVER_REACHED, SAME_FINGERPRINT, UNDECIDED, UNNOTICED, Run, Verdict
from mutation.mutation import Mutant

MUTANT = frozenset({0})


def clean(seed, differs=True, scenario="a", cpu_seconds=1, **more):
    return Run(scenario, seed, cpu_seconds, **{"fingerprint": "clean", "reached": MUTANT,
                                               "differed": MUTANT if differs else frozenset(), **more})


class Classes(unittest.TestCase):
    def judge(self, runs, outcomes=None, cpu_seconds=100, **more):
        """`outcomes`: by seed, how the mutant's run is unlike the clean one."""
        self.tried = []

        def run(scenario, seed, mutant, _):
            self.assertEqual(mutant, 0)
            self.tried.append(seed)
            cost = next(one.cpu_seconds for one in runs if one.seed == seed)
            return clean(seed, scenario=scenario, cpu_seconds=cost, **(outcomes or {}).get(seed, {}))

        return mutant_trial.judge(run, 0, runs, {"a": 1, "b": 1}, cpu_seconds, **more)

    def test_a_mutant_that_never_differs_is_not_run(self):
        self.assertEqual(self.judge([clean(1, False, reached=frozenset())]).status, NEVER_REACHED)
        self.assertEqual((self.judge([clean(1, False)]).status, self.tried), (NEVER_DIFFERS, []))

    def test_it_runs_only_where_it_differs_and_until_it_is_caught(self):
        verdict = self.judge([clean(1, False), clean(2), clean(3), clean(4)], {3: {"failure": "safety/lost"}})
        self.assertEqual((verdict.status, verdict.witness.seed, verdict.differing_seeds, self.tried), (CAUGHT, 3, 3, [2, 3]))

    def test_one_other_fingerprint_makes_it_unnoticed(self):
        runs = [clean(1), clean(2), clean(3)]
        self.assertEqual(self.judge(runs).status, SAME_FINGERPRINT)
        verdict = self.judge(runs, {2: {"fingerprint": "other"}})
        self.assertEqual((verdict.status, verdict.witness.seed), (UNNOTICED, 2))

    def test_a_seed_that_fails_without_the_mutant_catches_nothing(self):
        failing = {1: {"failure": "safety/lost"}}
        self.assertEqual(self.judge([clean(1, **failing[1])], failing).status, UNDECIDED)
        self.assertEqual((self.judge([clean(1, **failing[1]), clean(2)], failing).status, self.tried), (SAME_FINGERPRINT, [2]))

    def test_an_undecided_run_catches_nothing(self):
        killed = {"failure": "signal/SIGKILL", "decided": False, "fingerprint": ""}
        self.assertEqual(self.judge([clean(1)], {1: killed}).status, UNDECIDED)

    def test_the_budget_is_shared_among_scenarios_and_one_run_is_always_made(self):
        self.judge([clean(1, scenario="b", cpu_seconds=2.5), *map(clean, range(2, 20))], cpu_seconds=6)
        self.assertEqual(self.tried, [2, 3, 1, 4])
        self.judge([clean(1, cpu_seconds=20), clean(2, cpu_seconds=20)], cpu_seconds=6)
        self.assertEqual(self.tried, [1])

    def test_none_is_begun_late(self):
        self.assertEqual((self.judge([clean(1)], ends=0).status, self.tried), (UNDECIDED, []))

    def test_the_score_counts_neither_what_never_differs_nor_what_is_undecided(self):
        statuses = [CAUGHT] * 3 + [UNNOTICED, SAME_FINGERPRINT, NEVER_DIFFERS, UNDECIDED]
        self.assertEqual(mutate.score_line(map(Verdict, statuses), 2),
                         "7 mutants: 3 caught, 1 differs unnoticed, 1 same fingerprint, 1 never differs, 1 undecided; "
                         "caught 75 % (30 to 95) of those that change a run, 60 % of those that differ; 2 CLEAN SEEDS FAILED")


class Report(unittest.TestCase):
    def test_it_lists_the_conditions_that_never_decided_a_result(self):
        cases = [("operand", "&&", NEVER_DIFFERS), ("operand", "||", NEVER_DIFFERS), ("never", "", NEVER_DIFFERS),
                 ("boundary", "<", NEVER_DIFFERS), ("statement", "x", NEVER_DIFFERS), ("operand", "&&", UNNOTICED),
                 ("always", "", NEVER_REACHED)]
        sample = [Mutant("pd/a.cc", line, 1, kind, line, f"c{line}", 0, 1, detail)
                  for line, (kind, detail, _) in enumerate(cases)]
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        with mock.patch.object(mutate, "write_result", return_value=folder / "x.json"), mock.patch.object(mutate, "say") as say:
            mutate.report(sample, {number: Verdict(case[2]) for number, case in enumerate(cases)}, [], "ci/mutate")
        listed = ("4 conditions of the sample never decided a result\n  pd/a.cc:0: always true: c0\n"
                  "  pd/a.cc:1: always false: c1\n  pd/a.cc:2: always false: c2\n  pd/a.cc:3: never equal: c3\n\n")
        self.assertIn(listed, (folder / "report.md").read_text())
        self.assertIn(listed, say.call_args.args[0])


class CleanPass(unittest.TestCase):
    def test_decisions_get_a_share_unless_scenarios_are_named(self):
        shares = mutate.shares_of([])
        self.assertAlmostEqual(10 * shares.pop("decisions"), sum(shares.values()))
        self.assertEqual(mutate.shares_of(["disks"]), {"disks": 1})

    def test_dense_gets_half_of_the_cpu_time(self):
        costs = {"dense": 0.5, "everything": 4, "disks": 1, "quiet": 1}
        runs = mutant_trial.clean_pass(lambda scenario, seed, *_: Run(scenario, seed, costs[scenario]), mix.weights(costs),
                                       first_seed=7, cpu_seconds=160, jobs=1)
        spent = collections.Counter()
        for one in runs:
            spent[one.scenario] += one.cpu_seconds
        self.assertEqual(spent, {"dense": 80, "everything": 60, "disks": 20})
        self.assertEqual([one.seed for one in runs if one.scenario == "disks"], list(range(7, 27)))

    def test_switches_that_change_a_clean_run_are_an_error(self):
        with mock.patch.object(mutate, "simulate", return_value=(0, {"fingerprint": "clean"})):
            mutate.check_switches_are_neutral([clean(1)], pathlib.Path())
            with self.assertRaisesRegex(Failure, "a seed 2 differs from the release build"):
                mutate.check_switches_are_neutral([clean(1), clean(2, fingerprint="other")], pathlib.Path())


class Processes(unittest.TestCase):
    """With a Python program in place of the simulator."""

    def run_program(self, body, cpu_seconds=60, mutant=1):
        program = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "orrery-sim"
        program.write_text(f"#!{sys.executable}\nimport mmap, os, struct, sys\n{body}\n")
        program.chmod(0o755)
        return mutant_trial.runner_of(program, 2)("a", 1, mutant, cpu_seconds)

    def test_counters_and_the_report_are_read(self):
        run = self.run_program("open(os.environ['ORRERY_MUTANT_COUNTS'], 'r+b').write(struct.pack('4Q', 5, 0, 5, 2))\n"
                               """print('{"fingerprint": "%s", "signature": "safety/x"}' % os.environ['ORRERY_MUTANT'])\n"""
                               "sys.exit(10)")
        self.assertEqual((run.reached, run.differed, run.fingerprint, run.failure), ({0, 1}, {1}, "1", "safety/x"))

    def test_an_endless_loop_is_stopped(self):
        run = self.run_program("while True: pass", cpu_seconds=1)
        self.assertEqual((run.failure, run.decided), ("runaway/cpu", True))

    def test_resident_memory_is_limited_and_untouched_pages_are_not(self):
        heaps = "heaps = [mmap.mmap(-1, 1 << 28, mmap.MAP_PRIVATE) for _ in range(64)]"
        self.assertEqual(self.run_program(heaps + """\nprint('{"fingerprint": "f"}')""").failure, "")
        with mock.patch.object(mutant_trial, "RESIDENT_BYTES_MAX", 100 << 20):
            run = self.run_program("held = b'x' * (200 << 20)\nwhile True: pass")
        self.assertEqual((run.failure, run.decided), ("runaway/memory", True))

    def test_a_kill_decides_nothing_and_a_usage_error_ends_the_trial(self):
        self.assertFalse(self.run_program("os.kill(os.getpid(), 9)").decided)
        with self.assertRaisesRegex(Failure, "cannot be run: no such scenario"):
            self.run_program("sys.exit('no such scenario')", mutant=None)

    def test_a_mutant_that_exits_like_a_usage_error_is_caught(self):
        run = self.run_program("sys.exit(1)")
        self.assertEqual((run.failure, run.decided), ("no-report/usage", True))


class Choice(unittest.TestCase):
    LINKED = ["txn/a.cc", "txn/testing/fake.cc", "raft/core/explorer/x.cc", "raft/core/raft.cc", "sim/world.cc", "txnx/b.cc"]

    def test_only_node_code_is_mutated(self):
        self.assertEqual(mutate.chosen_sources(self.LINKED, mutate.NODE_FOLDERS), ["raft/core/raft.cc", "txn/a.cc"])
        self.assertEqual(mutate.chosen_sources(self.LINKED, ["raft/"]), ["raft/core/raft.cc"])
        with self.assertRaisesRegex(Failure, "no product source in cli"):
            mutate.chosen_sources(self.LINKED, ["txn", "cli"])

    def test_the_lines_of_a_change(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "old.cc").write_text("a\nb\nc\nd\ne\nf\ng\n")
        for words in (["init", "-q"], ["add", "."], ["commit", "-qm", "start"]):
            subprocess.run(["git", "-c", "user.name=t", "-c", "user.email=t@example.invalid", "-c", "commit.gpgsign=false",
                            *words], cwd=root, check=True)
        (root / "old.cc").write_text("A\nb\nc\nd\nf\ng\nh\ni\n")
        (root / "new.cc").write_text("a\nb")
        self.assertEqual(mutate.lines_since("HEAD", root), {"old.cc": {1, 4, 5, 7, 8}, "new.cc": {1, 2}})
        with self.assertRaisesRegex(Failure, "--since typo"):
            mutate.lines_since("typo", root)


if __name__ == "__main__":
    unittest.main()
