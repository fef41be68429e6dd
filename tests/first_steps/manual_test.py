"""Building and installing work as the manual says: manual_test.py BUILD [Targets | Steps]"""
import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

from common import ROOT, must

BUILD = pathlib.Path(sys.argv[1])


def shell_blocks(page, heading):
    section = (ROOT / "docs" / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"^```sh\n(.*?)^```", section, re.MULTILINE | re.DOTALL)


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
        shutil.copytree(ROOT, sources, symlinks=True,
                        ignore=lambda place, names: ["build", ".git"] if place == str(ROOT) else [])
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


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
