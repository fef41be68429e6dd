"""Which files count as changed, and which tests `ci/test --changed` then runs."""
import pathlib
import tempfile
import unittest

from common import BUILD, ROOT, must
from suite import changes
from suite.catalog import Test, script

FOLDER = BUILD / "any"
GRAPH = changes.Graph(f"""orrery_base;;{ROOT}/runtime/base/hex.cc
orrery_kv;orrery_base;{ROOT}/raft/kv/raw_value.cc,{FOLDER}/generated.cc
orrery_cli;orrery_kv;{ROOT}/cli/common/table.cc
orrery;orrery_cli;{ROOT}/cli/main.cc
orrery-sim;orrery_kv;{ROOT}/faults/commands/sim_main.cc
base_test;orrery_base;{ROOT}/runtime/base/base_test.cc
kv_test;orrery_kv;{ROOT}/raft/kv/../kv/raw_value_test.cc
""")
TESTS = [Test("base_test", [f"{FOLDER}/base_test"]), Test("kv_test", [f"{FOLDER}/kv_test"]),
         Test("recover", ["python3", f"{ROOT}/tests/operations/recover_test.py", f"{FOLDER}/orrery"]),
         script("seed", "suite.check_seed", needs=[FOLDER / "orrery-sim"]), script("rotation", "rotation_test")]


def affected(*files):
    return [test.name for test in changes.affected(TESTS, files, GRAPH, FOLDER)]


class Affected(unittest.TestCase):
    def test_a_source_affects_whatever_links_it(self):
        self.assertEqual(affected("cli/common/table.cc"), ["recover"])
        self.assertEqual(affected("raft/kv/raw_value.cc"), ["kv_test", "recover", "seed"])
        self.assertEqual(affected("runtime/base/hex.cc"), ["base_test", "kv_test", "recover", "seed"])

    def test_a_header_affects_whatever_includes_it(self):
        self.assertEqual(affected("cli/common/table.h"), ["recover"])
        self.assertEqual(affected("runtime/base/status.h"), ["base_test", "kv_test", "recover", "seed"])

    def test_the_source_of_a_test_affects_it_alone(self):
        self.assertEqual(affected("raft/kv/raw_value_test.cc"), ["kv_test"])
        self.assertEqual(affected("tests/operations/recover_test.py"), ["recover"])
        self.assertEqual(affected("ci/tools/rotation_test.py"), ["rotation"])

    def test_a_shared_script_affects_all_scripts(self):
        self.assertEqual(affected("ci/tools/resp.py"), ["recover", "seed", "rotation"])

    def test_a_page_affects_the_tests_that_read_it(self):
        self.assertEqual(affected("docs/operate/recovery.md"), ["recover"])

    def test_any_other_file_affects_everything(self):
        for path in ("CMakeLists.txt", "cmake/unity.py", "api/kv.fbs", "workloads/scenarios/quiet.toml"):
            self.assertEqual(len(affected(path)), len(TESTS), path)


class ChangedFiles(unittest.TestCase):
    def test_unpushed_and_uncommitted_work_or_else_the_last_commit(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

        def git(*words):
            must(["git", "-c", "user.name=t", "-c", "user.email=t@example.invalid", "-c", "commit.gpgsign=false", *words], "git",
                 cwd=root)

        def commit(name):
            (root / name).write_text(name)
            git("add", name)
            git("commit", "-qm", name)

        git("init", "-qb", "main")
        commit("a")
        commit("b")
        self.assertEqual(changes.changed_files(root), ["b"])
        git("checkout", "-qb", "work", "--track", "main")
        commit("c")
        commit("d")
        (root / "a").unlink()
        (root / "e").touch()
        self.assertEqual(changes.changed_files(root), ["a", "c", "d", "e"])


if __name__ == "__main__":
    unittest.main()
