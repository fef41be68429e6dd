"""The order of rounds, and their medians."""

import contextlib
import io
import unittest

from measuring import in_turns


class Rounds(unittest.TestCase):
    def test_the_order_alternates_and_each_figure_has_its_own_median(self):
        order, figures = [], iter([1, 10, 90, 9, 2, 20])

        def measure(system):
            order.append(system)
            figure = next(figures)
            return {"put": {"rate": figure, "cost": -figure}}

        with contextlib.redirect_stdout(io.StringIO()):
            rounds, medians = in_turns(3, "ab", measure)
        self.assertEqual("".join(order), "abbaab")
        self.assertEqual([each["a"]["put"]["rate"] for each in rounds], [1, 9, 2])
        self.assertEqual(medians, {"a": {"put": {"rate": 2, "cost": -2}}, "b": {"put": {"rate": 20, "cost": -20}}})


if __name__ == "__main__":
    unittest.main()
