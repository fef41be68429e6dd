#!/usr/bin/env python3
"""What tested_invariants.py takes for an invariant, and for a test of one."""

import unittest

import tested_invariants

SOURCE = {"faults/state/a.cc": '\nreturn LawReport::Broken("lost-row", words);'}


def problems(files):
    return [(problem.path, problem.line) for problem in tested_invariants.check(files)]


class Reported(unittest.TestCase):
    def test_every_way_of_reporting_is_found(self):
        for text in ('LawReport::Broken(\n    "a-b", words, "kind")', 'oracle_.Break("a-b", words)', 'break_("a-b", words)',
                     'Fail({ExitCode::kLiveness, "a-b", "symptom", words})', 'AdminWorkload(options, "a-b")',
                     'constexpr char kName[] = "a-b";\nBreak(kName, words)', 'anomalies_.Add("a-b", words)',
                     'Report("a-b", item, words)'):
            self.assertEqual(list(tested_invariants.reported({"workloads/a.cc": text})), ["a-b"], text)

    def test_the_checkers_assign_names(self):
        found = tested_invariants.reported({"workloads/check/a.cc": 'name = read ? "G1c" : "G0";'})
        self.assertEqual(set(found), {"G1c", "G0"})

    def test_comments_sentences_tests_and_the_product_report_nothing(self):
        files = {"faults/a.cc": '// Break("a-b")\nBreak("timestamp " + text);', "faults/a_test.cc": 'Break("a-b")',
                 "raft/a.cc": 'Break("a-b")'}
        self.assertEqual(tested_invariants.reported(files), {})


class Expected(unittest.TestCase):
    def test_an_assertion_or_a_table_row_counts(self):
        for text in ('CHECK(law == "lost-row");', 'CHECK(broken == "lost-row/kind");', 'rows = {{Drop(), "lost-row"}};'):
            self.assertEqual(problems(SOURCE | {"faults/state/a_test.cc": text}), [], text)

    def test_other_mentions_do_not(self):
        for text in ('// CHECK(law == "lost-row");', 'TEST_CASE("lost-row: a title") {}', 'CHECK(law != "lost-row");',
                     'CHECK_FALSE(report.Has("lost-row"));', 'CHECK(law == "lost-rows");'):
            self.assertEqual(problems(SOURCE | {"faults/state/a_test.cc": text}), [("faults/state/a.cc", 2)], text)
        self.assertEqual(len(problems(SOURCE | {"faults/campaign/a_test.cc": 'CHECK(law == "lost-row");'})), 1)

    def test_a_single_word_counts_only_in_an_assertion(self):
        source = {"workloads/a.cc": 'Broken("queue", words)'}
        self.assertEqual(len(problems(source | {"workloads/a_test.cc": 'Push("queue");'})), 1)
        self.assertEqual(problems(source | {"workloads/a_test.cc": 'CHECK(law == "queue");'}), [])


if __name__ == "__main__":
    unittest.main()
