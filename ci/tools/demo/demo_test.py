"""The demo passes on a little data, fits two screens, and ends with the path of a page."""
import os
import sys
import unittest

from common import capture

PRESET = sys.argv[1] if len(sys.argv) > 1 else "quick"
SCREEN_LINES, SCREEN_COLUMNS = 24, 120


class Demo(unittest.TestCase):
    def test_short_form(self):
        done = capture([sys.executable, "ci/tools/run.py", "demo.demo", "--short", "--no-build",
                        *["--release"] * (PRESET == "release")], timeout=1500)
        self.assertEqual(done.exit_code, 0, done.output + done.errors)
        lines = done.output.splitlines()
        self.assertTrue(lines[-1].endswith(".html") and os.path.isfile(lines[-1]), lines[-1])
        only_if_slow = ("too short on this machine", "still at work: ")
        shown = [line for line in lines[:-1] if not any(words in line for words in only_if_slow)]
        self.assertLessEqual(sum(-(-len(line) // SCREEN_COLUMNS) for line in shown), 2 * SCREEN_LINES, done.output)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
