#!/usr/bin/env python3
"""What ci/mutants makes of its hunts, without building anything."""
import argparse
import contextlib
import io
import math
import pathlib
import tempfile
import unittest
from unittest import mock

from mutation import mutants


def hunted(detections, runs, enough):
    return {"detections": detections, "runs": runs, "enough": enough}


class Rates(unittest.TestCase):
    def test_the_end_of_a_hunt_decides_how_its_rate_is_reckoned(self):
        self.assertEqual(mutants.rate_of(hunted(5, 5, True)), 1)
        self.assertEqual(mutants.rate_of(hunted(5, 41, True)), 0.1)
        self.assertEqual(mutants.rate_of(hunted(4, 40, False)), 0.1)
        self.assertEqual(mutants.rate_of(hunted(0, 40, False)), 0)
        self.assertEqual(mutants.rate_of(hunted(0, 0, False)), 0)
        self.assertEqual(mutants.rate_of(hunted(1, 10, True)), 0.1)  # Too high, as the page says.

    def test_on_average_it_is_the_true_rate(self):
        """Over all hunts that end with the third hit or the 30th run, weighed by how likely they are."""
        for true_rate in (0.02, 0.1, 0.5):
            def chance(hits, runs, of):
                return of * true_rate**hits * (1 - true_rate)**(runs - hits)

            average = sum(chance(3, runs, math.comb(runs - 1, 2)) * mutants.rate_of(hunted(3, runs, True))
                          for runs in range(3, 31))
            average += sum(chance(hits, 30, math.comb(30, hits)) * mutants.rate_of(hunted(hits, 30, False))
                           for hits in range(3))
            self.assertAlmostEqual(average, true_rate)


class Survivors(unittest.TestCase):
    """What is said of a mutant that no law noticed rests on the runs that went through it."""

    def story(self, reached, differs=(), marker_seeds=None):
        asked = []

        def simulate(_, scenario, seed, *__):
            asked.append((scenario, seed))
            return 0, {"fingerprint": "other" if (scenario, seed) in differs else "same"}

        result = {"marker_seeds": len(reached) if marker_seeds is None else marker_seeds, "seeds": 1000}
        with mock.patch.object(mutants, "simulate", simulate):
            return mutants.survivor_story("clean", reached, result, "scenarios"), asked

    def test_no_effect_is_said_of_what_was_compared(self):
        reached = [("disks", seed, "same") for seed in range(3, 53)]
        words, asked = self.story(reached)
        self.assertEqual(words, "marker hit in 50 of 1000 seeds, in all of the 50 that ended well fingerprints as on the clean "
                                "build: no effect seen in these")
        self.assertEqual(len(asked), 50)

    def test_one_run_that_differs_anywhere_is_an_effect(self):
        reached = [("disks", seed, "same") for seed in range(50)]
        words, asked = self.story(reached, differs=[("disks", 40)])
        self.assertIn("disks 40 differs from the clean build's", words)
        self.assertEqual(len(asked), 41)

    def test_of_many_a_part_is_compared_from_all_over_the_hunt(self):
        reached = [("disks", seed, "same") for seed in range(1001)]
        words, asked = self.story(reached)
        self.assertIn("in 167 compared of the 1001 that ended well", words)
        self.assertEqual(asked[-1], ("disks", 996))

    def test_nothing_is_compared_where_nothing_got_there(self):
        self.assertEqual(self.story([])[0], "marker never hit: workloads or faults do not get there")
        self.assertIn("none of which finished", self.story([], marker_seeds=2)[0])


def caught(**more):
    return {"caught": True, "scenario": "disks", "seed": 1, "law": "durable-quorum", "marker": 1, "seeds": 3, "cpu_seconds": 1.2,
            "detections": 5, "runs": 24, "enough": True, "cpu_spent": 9.0, "odd": [], **more}


def survived(**more):
    return caught(**{"caught": False, "story": "laws silent", "detections": 0, "enough": False, "cpu_spent": 1201.0, **more})


def arguments(**more):
    return argparse.Namespace(**{"cpu_seconds": 1200, "survivor_cpu_seconds": math.inf, "detections": 5, "seeds": 100000,
                                 "minutes": 0, "mix": [], "jobs": 1, **more})


class Patches(unittest.TestCase):
    """With mutants that are not the project's."""

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.object(mutants, "WORK", self.folder))
        self.said = self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.known = self.mutant("01-known", "Survives: not reached\n")
        self.plain = self.mutant("02-plain")
        self.named = self.mutant("03-named", "Scenarios: redis, sql\n")
        self.all = [self.known, self.plain, self.named]

    def mutant(self, name, lines=""):
        path = self.folder / f"{name}.patch"
        path.write_text(f"Mutant: {name}\n{lines}Breaks: x\nRe-creates: x\nMarker: x\n")
        return mutants.Mutant(path)


class Headers(Patches):
    def test_a_patch_is_hunted_by_its_scenarios_or_by_all(self):
        self.assertEqual(self.named.hunt_arguments(arguments()).mix, ["redis", "sql"])
        self.assertEqual(self.named.hunt_arguments(arguments(mix=["disks"])).mix, ["disks"])
        in_folder = {path.stem for path in (mutants.ROOT / "workloads" / "scenarios").glob("*.toml")}
        self.assertEqual(set(self.plain.hunt_arguments(arguments()).mix), in_folder - {"canary"})

    def test_an_unknown_scenario_is_refused(self):
        with self.assertRaisesRegex(mutants.Failure, "no scenario is called typo"):
            self.mutant("04-bad", "Scenarios: typo\n")

    def test_only_a_known_survivor_gets_the_lower_budget(self):
        budgets = [one.hunt_arguments(arguments(survivor_cpu_seconds=60)).cpu_seconds for one in self.all]
        self.assertEqual(budgets, [60, 1200, 1200])

    def test_the_start_rotates_and_is_never_a_known_survivor(self):
        orders = [mutants.in_hunting_order(self.all, day) for day in range(3)]
        self.assertEqual({order[0] for order in orders}, {self.plain, self.named})
        for order in orders:
            self.assertCountEqual(order, self.all)

    def test_the_page_must_have_the_totals(self):
        page = "# M\n\n**3 planted bugs, of which 1 are known survivors.** More.\n"
        self.assertEqual(mutants.page_complaints(self.all, page), [])
        self.assertIn("must say: **2 planted", mutants.page_complaints(self.all[:2], page)[0])
        self.assertIn("of which 0", mutants.page_complaints([self.plain] * 3, page)[0])

    def test_a_known_survivor_must_name_a_test_that_exists(self):
        def complaints(test):
            return mutants.complaints_of_tests([self.mutant("04-tested", f"Survives: not reached\nTest: {test}\n")])

        (complaint,) = mutants.complaints_of_tests(self.all)
        self.assertIn("01-known: a known survivor needs a Test line", complaint)
        self.assertEqual(complaints('raft/region/merge_test.cc "merge: stored formats"'), [])
        self.assertIn("has no test case", complaints('raft/region/merge_test.cc "merge: renamed"')[0])
        self.assertIn("does not exist", complaints('raft/region/moved_test.cc "merge: stored formats"')[0])

    def test_the_project_s_page_is_true(self):
        self.assertEqual(mutants.page_complaints(mutants.load_mutants(""), mutants.PAGE.read_text()), [])


class Verdicts(Patches):
    def report(self, *results):
        with mock.patch.object(mutants, "write_result", return_value=self.folder / "x.json"):
            code = mutants.report(self.all, {one.name: result for one, result in zip(self.all, results)}, arguments())
        return self.said.getvalue().splitlines()[-1], code

    def test_a_known_survivor_is_reported_and_does_not_fail(self):
        self.assertEqual(self.report(survived(), caught(), caught()), ("3 mutants: 2 caught, 1 known survivors", 0))
        text = (self.folder / "report.md").read_text()
        self.assertIn("| 01-known | known survivor |", text)
        self.assertIn("| 5 of 24 | 17.4 % (9.2 to 40.5) | durable-quorum: run --scenario disks --seed 1 |", text)

    def test_a_new_survivor_fails(self):
        self.assertEqual(self.report(caught(), survived(), caught()),
                         ("3 mutants: 2 caught, 0 known survivors, 1 NEW SURVIVOR (02-plain)", 1))
        self.assertIn("its header says that it survives", (self.folder / "report.md").read_text())

    def test_a_hunt_that_was_cut_short_is_neither_caught_nor_survived(self):
        self.assertEqual(self.report(caught(), survived(cpu_spent=60)),
                         ("3 mutants: 1 caught, 0 known survivors, 1 cut short, 1 not begun in time (0 of them known survivors)", 0))

    def test_a_patch_that_does_not_compile_fails(self):
        self.assertEqual(self.report(survived(), {"error": "does not compile"}, caught())[1], 1)


class Time(Patches):
    def hunt_all(self, kept, minutes, build=lambda *_: None):
        with mock.patch.object(mutants, "build_mutant", build), mock.patch.object(mutants, "hunt", return_value=caught()) as hunt, \
                mock.patch.object(mutants.time, "monotonic", iter(range(0, 1000, 60)).__next__):  # A minute per look.
            results = mutants.hunt_all(self.all, None, "tree", kept, arguments(minutes=minutes))
        return list(results), [call.kwargs["ends"] for call in hunt.call_args_list]

    def test_the_first_hunt_is_whole_and_none_begins_late(self):
        self.assertEqual(self.hunt_all({}, minutes=1.5), (["01-known", "02-plain"], [math.inf, 90]))

    def test_what_is_known_takes_none(self):
        self.assertEqual(self.hunt_all({self.named.hash: survived()}, minutes=0.5), (["01-known", "03-named"], [math.inf]))

    def test_without_a_limit_all_are_hunted_also_one_that_was_cut_short(self):
        self.assertEqual(self.hunt_all({self.named.hash: survived(cpu_spent=60)}, minutes=0)[1], [math.inf] * 3)

    def test_a_failed_build_stops_no_other_and_is_not_remembered(self):
        kept = {}
        self.hunt_all(kept, minutes=0, build=mock.Mock(side_effect=[mutants.Failure("no"), None, None]))
        self.assertEqual(list(kept), [self.plain.hash, self.named.hash])

    def test_decisions_get_the_mutants_that_all_scenarios_have_missed(self):
        def hunt(failing):
            def simulate(program, scenario, *_):
                asked.add(scenario)
                return 10 if (program, scenario) == ("sim", failing) else 0, {"outcome": "x", "cpu_seconds": 100}

            asked = set()
            with mock.patch.object(mutants, "simulate", simulate):
                result = mutants.hunt_with_decisions("sim", "clean", self.named.hunt_arguments(arguments()), "", math.inf)
            return result.get("scenario"), len(result["found"]), "decisions" in asked

        self.assertEqual(hunt("sql"), ("sql", 5, False))
        self.assertEqual(hunt("decisions"), ("decisions", 0, True))
        self.assertEqual(hunt("none"), (None, 0, True))

    def test_a_hunt_stops_when_the_time_is_over(self):
        with mock.patch.object(mutants, "simulate", return_value=(0, {"cpu_seconds": 1})):
            result = mutants.hunt("sim", "clean", self.plain.hunt_arguments(arguments()), ends=0)
        self.assertEqual((result["runs"], mutants.status_of(self.plain, result, arguments())), (1, mutants.UNDECIDED))


if __name__ == "__main__":
    unittest.main()
