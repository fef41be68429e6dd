"""An unoptimized program says so wherever somebody might judge its speed, and is not packaged. An optimized one says nothing."""
import pathlib
import sys
import tempfile
import unittest

from clusters import DevCluster
from common import capture, must

BUILD, OPTIMIZED = pathlib.Path(sys.argv[1]), sys.argv[2] == "1"


class Optimization(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="orrery_optimization_")))

    def assert_tells(self, text):
        self.assertEqual("unoptimized" in text, not OPTIMIZED, text)

    def test_the_version(self):
        for name in ("orrery", "orrery-sim"):
            self.assert_tells(must([BUILD / name, "--version"], name))

    def test_the_log_of_a_store_and_the_benchmark(self):
        with DevCluster(self.folder / "dev", 1, BUILD / "orrery") as cluster:
            done = capture([cluster.orrery, "bench", "put", "--config", cluster.config, "--seconds", 1, "--warmup", 0,
                            "--clients", 1, "--rate", 50])
        self.assertEqual(done.exit_code, 0, done.errors)
        self.assert_tells(done.errors)
        self.assert_tells((cluster.folder / "store-1.log").read_text())

    def test_packaging(self):
        # Without a generator that it knows, cpack ends right after the check instead of making a package.
        done = capture(["cpack", "--config", BUILD / "CPackConfig.cmake", "-B", self.folder, *["-G", "none"] * OPTIMIZED],
                       cwd=self.folder)
        self.assertNotEqual(done.exit_code, 0)
        self.assert_tells(done.errors)
        self.assertEqual(list(self.folder.glob("*.deb")), [])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
