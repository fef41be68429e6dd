"""Pinned packages are installed once, completely, and anew after a change. The packages are wheels that the test writes."""
import concurrent.futures
import os
import pathlib
import re
import sys
import tempfile
import unittest
import zipfile
from unittest import mock

import pinned
from common import ROOT, Failure, capture, must

RUN = ROOT / "ci" / "tools" / "run.py"


class Installing(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.object(pinned, "CACHE", self.folder / "cache"))
        self.enterContext(mock.patch.dict(os.environ, PIP_NO_INDEX="1", PIP_FIND_LINKS=str(self.folder)))
        self.pins = self.enterContext(mock.patch.dict(pinned.PINS["pypi"], sample=["sample==1"]))

    def publish(self, version, metadata=""):
        info = f"sample-{version}.dist-info"
        with zipfile.ZipFile(self.folder / f"sample-{version}-py3-none-any.whl", "w") as wheel:
            wheel.writestr("sample.py", f"def main():\n    print({version})\n")
            wheel.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: sample\nVersion: {version}\n{metadata}")
            wheel.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
            wheel.writestr(f"{info}/entry_points.txt", "[console_scripts]\nsample = sample:main\n")
            wheel.writestr(f"{info}/RECORD", "")

    def version(self):
        return int(must([pinned.program("sample")], "sample"))

    def test_callers_at_once_share_one_installation_which_lasts_until_the_pin_changes(self):
        self.publish(1)
        self.publish(2)
        with mock.patch.object(pinned, "must", wraps=must) as commands, concurrent.futures.ThreadPoolExecutor(4) as pool:
            self.assertEqual(list(pool.map(lambda _: self.version(), range(4))), [1] * 4)
        self.assertEqual(sum("install" in call.args[0] for call in commands.call_args_list), 1)
        self.pins["sample"] = ["sample==2"]
        self.assertEqual(self.version(), 2)

    def test_a_dependency_without_a_pin_fails_and_the_next_call_starts_again(self):
        self.publish(1, "Requires-Dist: unpinned\n")
        with self.assertRaisesRegex(Failure, "requires unpinned"):
            self.version()
        self.publish(1)
        self.assertEqual(self.version(), 1)

    def test_conda_forge_is_asked_once_and_only_for_a_program_that_is_not_on_the_path(self):
        self.enterContext(mock.patch.dict(os.environ, PATH=str(self.folder)))
        self.assertIsNone(pinned.find("helm"))
        micromamba, calls = self.folder / "micromamba", self.folder / "calls"
        micromamba.write_text(f'#!/bin/sh\necho "$@" >>{calls}\n')
        micromamba.chmod(0o755)
        installed = pinned.find("helm")
        self.assertEqual(pinned.find("helm"), installed)
        self.assertRegex(calls.read_text(), rf"\Acreate .* --prefix {installed.parents[1]} .* kubernetes-helm==[\d.]+\n\Z")
        micromamba.rename(self.folder / "helm")
        self.assertEqual(pinned.find("helm"), self.folder / "helm")
        self.assertEqual(pinned.from_conda_forge("helm"), installed)


class Project(unittest.TestCase):
    def test_every_package_has_an_exact_version(self):
        pins = [pin for entries in pinned.PINS.values() for entry in entries.values() for pin in entry]
        self.assertEqual([pin for pin in pins if not re.fullmatch(r"[\w-]+(==|@)\d[\w.]*", pin)], [])

    def test_an_unknown_entry_is_refused_with_the_known_ones(self):
        done = capture([sys.executable, RUN, "pinned", "absent", "script.py"])
        self.assertEqual(done.exit_code, 1)
        self.assertRegex(done.errors, r"\Apinned.toml has no Python packages called absent; there are: .*selenium.*\n\Z")

    def test_the_python_before_the_pinned_one_is_refused(self):
        needed = (ROOT / ".python-version").read_text().strip()
        older = (3, int(needed.removeprefix("3.")) - 1, 0)
        done = capture([sys.executable, "-c",
                        f"import runpy, sys; sys.version_info = {older}; runpy.run_path({str(RUN)!r}, run_name='__main__')"])
        self.assertEqual(done.exit_code, 1)
        self.assertIn(f"need Python {needed} or later, but {sys.executable} is Python 3.{older[1]}.", done.errors)


if __name__ == "__main__":
    unittest.main()
