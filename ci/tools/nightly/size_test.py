"""The verdict of ci/size, its choice of a size, and its checksum."""

import random
import unittest
from unittest import mock

import resp
from common import Failure
from nightly.size import GB, choose_size
from nightly.size_data import RedisKeys, crc64
from nightly.size_verdict import ROWS_FLOOR, RULES, Figures, complaints, figure_table

ONES: Figures = {rule.figure: 1 for rule in RULES}


def verdict(figure: str, tenth: float, full: float) -> list[str]:
    return complaints({"tenth": ONES | {figure: tenth}, "full": ONES | {figure: full}})


class Verdict(unittest.TestCase):
    def test_a_cost_may_double_but_no_more(self) -> None:
        self.assertEqual(verdict("feed: rows read", 50_000, 100_000), [])
        self.assertEqual(verdict("feed: rows read", 50_000, 100_001),
                         ["feed: rows read more than doubles, from 50,000 to 100,001"])

    def test_every_small_step_is_compared(self) -> None:
        for step in ("peak memory", "start-up", "restart", "outage", "feed", "split", "INFO", "incremental backup, Redis",
                     "deletion"):
            costs = [figure for figure in ONES if figure.startswith(step) and "seconds" not in figure]
            self.assertTrue(costs, step)
            for figure in costs:
                self.assertIn("more than doubles", verdict(figure, 100_000, 300_000)[-1], figure)

    def test_a_floor_excuses_only_counts_near_it(self) -> None:
        self.assertEqual(verdict("split: rows read", 0, 2 * ROWS_FLOOR), [])
        self.assertEqual(len(verdict("split: rows read", 0, 2 * ROWS_FLOOR + 1)), 1)
        self.assertEqual(len(verdict("start-up: memory in MiB", 0, 1)), 1)

    def test_the_data_itself_may_grow(self) -> None:
        self.assertEqual(verdict("on disk: MB", 3000, 30_000), [])

    def test_limits_hold_in_each_run(self) -> None:
        self.assertEqual(verdict("peak memory: MiB", 1024, 1024), [])
        self.assertEqual(verdict("peak memory: MiB", 1025, 900),
                         ["peak memory: MiB is 1,025 in the tenth run, and the limit is 1,024"])
        self.assertEqual(len(complaints({"full": ONES | {"added store: seconds until the space is free": 301}})), 1)

    def test_a_missing_figure_fails_and_is_shown(self) -> None:
        runs = {"tenth": ONES, "full": {figure: 1.0 for figure in ONES if figure != "INFO: rows read"}}
        self.assertEqual(complaints(runs), ["INFO: rows read was not measured in the full run"])
        self.assertRegex(figure_table(runs), r"INFO: rows read +1 +- +2,000 +-\n")


class Parts(unittest.TestCase):
    def test_the_size_follows_the_free_disk(self) -> None:
        self.assertEqual([choose_size(None, free * GB) for free in (40, 60, 500)], [20 * GB, 30 * GB, 30 * GB])
        self.assertEqual(choose_size(2, 40 * GB), 2 * GB)

    def test_a_size_that_cannot_be_run_is_refused(self) -> None:
        for gigabytes in (0, -1, 30, float("nan")):
            self.assertRaises(Failure, choose_size, gigabytes, 40 * GB)

    def test_a_redis_write_is_repeated_if_the_store_closes_the_connection(self) -> None:
        with mock.patch.object(resp, "Redis") as connect:
            connect.return_value.__exit__.return_value = False
            ask = connect.return_value.__enter__.return_value
            ask.side_effect = [ConnectionResetError(), "OK"]
            keys = RedisKeys(mock.Mock())
            keys.write(random.Random(1), [(7, 0)])
        self.assertEqual(ask.call_args_list, [ask.call_args] * 2)
        self.assertEqual(keys.count, 1)

    def test_the_checksum_is_crc_64_xz(self) -> None:
        self.assertEqual(crc64(b"123456789"), 0x995DC9BBDF1939FA)


if __name__ == "__main__":
    unittest.main()
