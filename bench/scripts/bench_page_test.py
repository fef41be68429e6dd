"""The tables that benchmarks print become those of the performance page."""

import unittest

import bench_page
from common import table
from nightly.upgrade import LAST_RELEASE


class Page(unittest.TestCase):
    def test_tables_are_found_between_other_lines(self):
        first = table(["load", "a second", "peer"], [["raw put", "1,200", "600 (2.00x)"], ["scan of  rows", "7", ""]])
        output = f"== round 1\n{first}\nthe new store has 500 MB\n\n{table(['ratio', ''], [['a | b', '1.50x']])}\nwritten: x\n"
        self.assertEqual(bench_page.tables_of(output), [
            "| load | a second | peer |\n| --- | --: | --: |\n| raw put | 1,200 | 600 (2.00x) |\n| scan of  rows | 7 |  |",
            "| ratio |  |\n| --- | --: |\n| a \\| b | 1.50x |"])

    def test_the_last_release_is_left_out(self):
        output = table(["load", "Orrery", f"Orrery {LAST_RELEASE}", "etcd"],
                       [["put", "3", "2", "1"], [f"get, Orrery {LAST_RELEASE}", "6", "5", "4"]])
        self.assertEqual(bench_page.tables_of(output), ["| load | Orrery | etcd |\n| --- | --: | --: |\n| put | 3 | 1 |"])

    def test_every_table_of_figures_belongs_to_a_command(self):
        text = bench_page.PAGE.read_text()
        parts = [command.split()[1] for command in bench_page.BLOCK.findall(text)]
        self.assertEqual(parts, ["large", "release", "writes"])
        self.assertEqual(len(bench_page.STAMP.findall(text)), 1)
        self.assertNotIn("--:", bench_page.BLOCK.sub("", text))


if __name__ == "__main__":
    unittest.main()
