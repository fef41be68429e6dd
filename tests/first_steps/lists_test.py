"""The manual's lists of Redis commands and of configuration keys are what the program reports: lists_test.py BUILD"""
import pathlib
import re
import sys
import unittest

from manual import lists
from manual.programs import Programs

PROGRAMS = Programs(pathlib.Path(sys.argv[1]))
COMMANDS, KEYS = lists.REDIS_COMMANDS.read_text(), lists.CONFIGURATION.read_text()
STALE = f"\nThe list is stale. To rewrite it, run: {lists.REWRITE} {sys.argv[1]}"


def keys_rewritten(text):
    """The ranges of existing rows are left to server/config_knobs_test.cc, which needs no process for them."""
    return lists.with_configuration_keys(text, PROGRAMS, ask_ranges=False)


class Lists(unittest.TestCase):
    def test_the_redis_commands_are_current(self):
        self.assertEqual(COMMANDS, lists.with_redis_commands(COMMANDS, PROGRAMS), STALE)

    def test_the_configuration_keys_are_current_and_explained(self):
        self.assertEqual(KEYS, keys_rewritten(KEYS), STALE)
        unexplained = [key for key, _, _, meaning in lists.KEY_ROW.findall(KEYS) if not meaning]
        self.assertEqual(unexplained, [], "Write what these keys mean.")

    def test_a_wrong_or_missing_command_is_put_right(self):
        for wrong in ("`GETBYTE`, ", ""):
            stale = COMMANDS.replace("`GETBIT`, ", wrong)
            self.assertNotEqual(stale, COMMANDS)
            self.assertEqual(lists.with_redis_commands(stale, PROGRAMS), lists.with_redis_commands(COMMANDS, PROGRAMS))

    def test_a_wrong_key_or_default_is_put_right(self):
        row = "| `raft.tick_ms` | "
        for stale in (KEYS.replace(row, f"| `raft.tock_ms` | 1 ms | 1 to 2 | Nothing. |\n{row}"), KEYS.replace(row, row + "9")):
            self.assertNotEqual(stale, KEYS)
            self.assertEqual(keys_rewritten(stale), keys_rewritten(KEYS))

    def test_a_missing_key_gets_a_row_with_its_default_and_range(self):
        for key in ("raft.tick_ms", "raft.pre_vote", "storage.block_bytes"):
            row = re.search(rf"^(\| `{key}` \|.*?\|.*?\|).*\n", KEYS, re.MULTILINE)
            self.assertIn(f"\n{row[1]}  |\n", keys_rewritten(KEYS.replace(row[0], "")))


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
