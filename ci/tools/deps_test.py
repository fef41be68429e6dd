"""What ci/deps and ci/nightly install and say on a system without any package. Every program of the system is a stand-in."""
import pathlib
import re
import shutil
import tempfile
import unittest

from common import ROOT
from nightly import stages
from stand_ins import Project

APT_CACHE = "for name in words[2:]: print(f'Package: {name}\\nVersion: 99')"
# An installation lasts until a whole period of the progress report has passed.
APT_GET = """
import time
print("Unpacking", words[0], flush=True)
periods = lambda: (folder / "calls").read_text().count('["sleep"')
enough = periods() + 2
while words[0] == "install" and periods() < enough:
    time.sleep(0.02)
"""
SERVERS = {"chromium", "etcd-server", "nghttp2-server", "prometheus-redis-exporter", "redis-server"}


class Packages(unittest.TestCase):
    def setUp(self):
        self.project = Project(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))), {})
        shutil.copy(ROOT / "ci" / "deps", self.project.root / "ci")
        for name, code in {"id": "print(1000)", "sudo": "os.execvp(words[0], words)", "dpkg": "", "dpkg-query": "",
                           "apt-cache": APT_CACHE, "apt-get": APT_GET, "sleep": "import time; time.sleep(0.1)",
                           "cmake": "sys.exit(1)"}.items():
            self.project.stand_in(name, code)

    def installed(self):
        return {word for call in self.project.take_calls() if call[:2] == ["apt-get", "install"] for word in call}

    def test_installing_shows_progress(self):
        done = self.project.run("deps")
        self.assertEqual(done.exit_code, 0, done.errors)
        self.assertRegex(done.output, r"still at work: ci/deps  \[\d+ s\]  Unpacking install\n")

    def test_a_user_without_sudo_is_told_what_root_must_run(self):
        self.project.stand_in("sudo", "sys.exit(1)")
        done = self.project.run("test")
        self.assertEqual((done.exit_code, self.installed()), (1, set()))
        self.assertRegex(done.errors, r"run `/.*/ci/deps test` as root")

    def test_a_compiler_on_the_path_counts_and_one_that_is_too_old_is_named(self):
        (self.project.programs / "dpkg").unlink()
        self.project.stand_in("apt-cache", APT_CACHE.replace("99", '{12 if name == "g++" else 99}'))
        self.project.stand_in("g++", "print('g++ (Debian 12.2.0-14) 12.2.0')")
        done = self.project.run("deps")
        self.assertEqual((done.exit_code, self.installed()), (1, set()))
        self.assertIn("does not offer g++ >= 16", done.errors)
        self.project.stand_in("g++", "print('x86_64-linux-gnu-g++ (Another gcc 16.2.0-7) 16.2.0')")
        done = self.project.run("deps")
        self.assertEqual(done.exit_code, 0, done.errors)
        self.assertEqual(self.installed() & {"g++", "mold"}, {"mold"})

    def test_a_night_names_its_build_first_and_installs_what_its_stages_need(self):
        for only, servers in (("campaign", set()), ("campaign,clients", {"prometheus-redis-exporter", "redis-server"})):
            done = self.project.run("nightly", 1, "--only", only)
            self.assertRegex(done.output, r"\Aci/nightly uses the optimized build(?s:.*)the release build failed")
            self.assertEqual(self.installed() & {"cmake", *SERVERS}, {"cmake", *servers})

    def test_a_stage_has_the_lists_that_its_script_asks_for(self):
        self.assertLessEqual(set(stages.PACKAGE_LISTS), {stage.name for stage in stages.stages("abc", 0, 0, 0)})
        scripts = {"tests": "test", "mutation": "mutate", "benchmarks": "bench", "fuzzing": "fuzz", "analyzer": "lint",
                   "shrinking": "shrink-mutants"}
        for stage in stages.stages("abc", 0, 0, 0):
            script = ROOT / "ci" / scripts.get(stage.name, stage.name)
            asked = " ".join(re.findall(r"ci/deps ([a-z ]+) --", script.read_text())).split() if script.exists() else []
            self.assertLessEqual(set(asked), set(stages.PACKAGE_LISTS.get(stage.name, ())), stage.name)


if __name__ == "__main__":
    unittest.main()
