"""The manual's builds and tutorials work as it says: manual_test.py BUILD [Targets | Steps | Fetching | Tutorials]"""
import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

from clusters import DevCluster
from common import ROOT, Failure, capture, must
from manual import pages, tutorial

BUILD = pathlib.Path(sys.argv[1])


def shell_blocks(page, heading):
    section = (ROOT / "docs" / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return [code for _, code in pages.blocks(section, "sh")]


def copy_sources(target):
    shutil.copytree(ROOT, target, symlinks=True, ignore=lambda place, names: ["build", ".git"] if place == str(ROOT) else [])


(QUICK_START,) = shell_blocks("start/quick-start.md", "Build")
INSTALL, PACKAGE = shell_blocks("operate/deployment.md", "Install")[:2]


class Targets(unittest.TestCase):
    """Asks the build what the manual's targets make, so it also sees what a folder that has everything built would hide."""

    def test_the_build_commands_make_all_that_is_installed(self):
        scripts = "".join(path.read_text() for path in [BUILD / "cmake_install.cmake", *BUILD.glob("*/cmake_install.cmake")])
        made = {line.rpartition(": ")[0] for line in must(["ninja", "-C", BUILD, "-t", "targets", "all"], "ninja").splitlines()
                if "_LINKER_" in line}
        installed = made & set(re.findall(rf'"{re.escape(str(BUILD))}/([^"]+)"', scripts))
        self.assertEqual(len(installed), 4, installed)  # Two programs and two libraries.
        for block in (QUICK_START, INSTALL):
            targets = re.search(r"^cmake --build .* --target (.*)", block, re.MULTILINE)[1].split()
            commands = must(["ninja", "-C", BUILD, "-t", "commands", *targets], "ninja")
            self.assertEqual(installed - set(re.findall(r" -o (\S+)", commands)), set())


class Steps(unittest.TestCase):
    """Runs the commands in a copy of the sources. The compiler cache makes that quick if the release build exists."""

    def test_the_commands_install_programs_that_run_and_make_a_package(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="orrery_manual_")))
        sources, prefix = folder / "orrery", folder / "prefix"
        copy_sources(sources)
        # The test installs into a folder of its own, and leaves the system's packages as they are.
        script = (INSTALL.replace("sudo ", "").replace("/usr/local", str(prefix))
                  + PACKAGE.replace("sudo apt install", "dpkg-deb --info"))
        self.assertNotIn("sudo", script)
        output = must(["bash", "-e", "-c", script], "the manual's commands", cwd=sources, env={**os.environ, "CI": ""})
        self.assertIn("Package: orrery", output)
        shutil.rmtree(sources)
        self.assertRegex(must([prefix / "bin" / "orrery", "--version"], "orrery"), r"^orrery .*, data format \d+\)$")
        must([prefix / "bin" / "orrery-sim", "run", "--scenario", "quiet", "--seed", 1], "orrery-sim", cwd=folder)
        self.assertEqual(len(list(prefix.glob("lib*/**/liborrery*.so"))), 2)


class Fetching(unittest.TestCase):
    """Builds the two C++ examples with the manual's lines for CMake. The compiler cache makes that quick, as above."""

    def test_a_project_takes_both_libraries_from_a_git_url(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="orrery_fetching_")))
        copy_sources(folder / "orrery")
        for words in ("init -q -b main", "add -A", "-c user.name=test -c user.email=test@example.invalid commit -qm sources"):
            must(["git", *words.split()], "git", cwd=folder / "orrery")
        (lines,) = (code for _, code in pages.blocks((ROOT / "docs/use/cpp-client.md").read_text(), "cmake")
                    if "FetchContent" in code)
        (folder / "app").mkdir()
        (folder / "app" / "CMakeLists.txt").write_text(f"""
            cmake_minimum_required(VERSION 4.4)
            project(app LANGUAGES CXX)
            add_executable(app {ROOT}/examples/cluster/tickets.cc)
            {lines.replace("URL", (folder / "orrery").as_uri()).replace("COMMIT", "main")}
            add_executable(ledger {ROOT}/examples/embedded/ledger.cc)
            target_link_libraries(ledger Orrery::orrery)
            add_custom_target(benchmarks)  # Orrery's own build has a target of this name.
            """)
        must(["cmake", "-S", "app", "-B", "made", "-G", "Ninja"], "configuring", cwd=folder)
        self.assertIn("CMAKE_BUILD_TYPE:STRING=\n", (folder / "made" / "CMakeCache.txt").read_text())
        must(["cmake", "--build", "made"], "building", cwd=folder)
        ledger = [folder / "made" / "ledger", folder / "data"]
        must([*ledger, "deposit", "alice", 100], "ledger")
        self.assertEqual(must([*ledger, "list"], "ledger"), "alice 100\n")
        self.assertIn("stores is empty", capture([folder / "made" / "app", 7]).errors)


class Tutorials(unittest.TestCase):
    """Types each page into one shell, in a folder that stands for a clone after ci/demo, with the programs of this build."""

    def test_the_quick_start(self):
        outputs = tutorial.follow((ROOT / "docs" / "start" / "quick-start.md").read_text(), BUILD)
        self.assertEqual(outputs["orrery kv get hello"], ["world", "world"])  # Also after a store was killed.
        self.assertTrue(any(command.startswith("orrery-sim run") for command in outputs))

    def test_the_readme(self):
        # The example program has a bug on purpose, and exits with 1 when a fault reveals it.
        outputs = tutorial.follow((ROOT / "README.md").read_text(), BUILD, may_fail="examples/serve/counter.py")
        (served,) = (output for command, (output, *_) in outputs.items() if command.startswith("orrery-sim serve"))
        self.assertIn("cluster ok", served)
        self.assertNotIn("Errno 2]", served)
        self.assertNotIn("Traceback", served)
        (campaign,) = (output for command, (output, *_) in outputs.items() if command.startswith("orrery-sim campaign"))
        self.assertIn("verdict: ok", campaign)

    def test_the_red_night(self):
        outputs = tutorial.follow((ROOT / "docs" / "simulate" / "red-night.md").read_text(), BUILD)
        said = "\n".join(text for texts in outputs.values() for text in texts)
        self.assertEqual(re.findall(r"^exit code (\d+)$", said, re.MULTILINE), ["10", "10", "16"], said)
        self.assertIn("x safety/oversold (new), id 3f23518f", said)
        self.assertRegex(said, r'(?s)a seat has two owners.*commit +key "ticket/.*commit +key "ticket/')
        self.assertRegex(outputs["night --run tuesday --out tuesday --seeds 4"][0], r"gone.*3f23518f|3f23518f.*gone")

    def test_the_retries_of_the_command_line(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="orrery_retries_")))
        script = "\n".join(shell_blocks("use/retries.md", "The command line"))
        environment = {"PATH": f"{BUILD.resolve()}:{os.environ['PATH']}"}
        with DevCluster(folder / "orrery-dev", 1, BUILD / "orrery"):
            first, second = (must(["bash", "-c", script], "the page's commands", cwd=folder, env=environment) for _ in range(2))
        owner = re.search(r"the owner is (\S+), and I am \1\n", first)[1]
        self.assertRegex(second, f"the owner is {owner}, and I am (?!{owner}\n)")

    def test_the_first_programs_are_those_that_the_tests_of_clients_run(self):
        shown = dict(pages.blocks((ROOT / "docs" / "use" / "first-program.md").read_text(), "python", "go", "rust"))
        files = {"python": "python/deposit.py", "go": "go/deposit.go", "rust": "rust/src/main.rs"}
        self.assertEqual(shown, {language: (ROOT / "examples" / name).read_text() for language, name in files.items()})

    def test_a_wrong_example_is_noticed(self):
        for page, complaint in (("```sh\norrery-sim list --al\ntrue\n```", "`orrery-sim list --al` exited with 1"),
                                ("```sh\norrery-sim lisst | cat\n```", "exited with 1"),
                                ("```sh\ntest -e build/release/orrery\n```", "exited with 1"),
                                ("```sh\norrery dev --storez 1 &\n```", "--storez"),
                                ("```console\n$ echo world\nword\n```", "printed 'world', but the page shows 'word'")):
            with self.subTest(page), self.assertRaisesRegex(Failure, complaint):
                tutorial.follow(f"```sh\nexport PATH=$PWD/build/quick:$PATH\n```\n{page}", BUILD)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
