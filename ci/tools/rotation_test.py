"""Short runs on consecutive days cover a whole list."""
import unittest

from rotation import rotated, within


class Rotation(unittest.TestCase):
    def test_every_item_comes_first_on_some_day(self):
        for count in range(150):
            items = list(range(count))
            self.assertEqual(sorted(rotated(items, 20000 + day)[0] for day in items), items)
            self.assertEqual(sorted(rotated(items, 7)), items)

    def test_consecutive_days_start_far_apart(self):
        self.assertEqual(len({item for day in range(5) for item in rotated(range(143), day)[:15]}), 75)

    def test_the_first_item_needs_no_time(self):
        self.assertEqual(list(within("abc", 0)), ["a"])
        self.assertEqual(list(within("abc", float("inf"))), ["a", "b", "c"])


if __name__ == "__main__":
    unittest.main()
