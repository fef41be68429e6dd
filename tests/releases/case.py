"""What the tests of all releases share: their command line, and the checks on unpacked data."""
import argparse
import contextlib
import json
import os
import shutil
import signal
import sys
import tarfile
import tempfile
import unittest
import zlib
from pathlib import Path

from common import wait_for
from fixtures import DATA, TIMEOUT_S, Site, reserve_addresses


def parse_arguments():
    parser = argparse.ArgumentParser(description="Tests the data and programs of a release with a later build.")
    parser.add_argument("build", type=Path, help="the build folder")
    parser.add_argument("version", help="the version that its programs must print")
    parser.add_argument("tests", nargs="*", metavar="CLASS[.TEST]", help="what to run (default: all)")
    parser.add_argument("--listed", help="the classes that CMakeLists.txt lists for this file, separated by commas")
    parser.add_argument("--no-addresses", action="store_true", help="these tests start no server, so they reserve no addresses")
    return parser.parse_args()


ARGUMENTS = parse_arguments()
BUILD, VERSION = ARGUMENTS.build.resolve(), ARGUMENTS.version
USAGE, STORAGE, REFUSED = 1, 5, 6
PRELOAD = {"LD_PRELOAD": str(BUILD / "liborrery_kill_at.so"),
           "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}
CONVERSION_STEPS = 12  # Four each for IDENT and JOURNAL, three for the first group, and one after it.


def contents(folder):
    return {str(path.relative_to(folder)): zlib.crc32(path.read_bytes())
            for path in folder.rglob("*") if path.is_file() and path.name != "process.lock"}


def known_part(found, recorded):
    """`found` without the JSON fields that were added after `recorded` was written."""
    if isinstance(found, dict) and isinstance(recorded, dict):
        return {name: known_part(value, recorded[name]) for name, value in found.items() if name in recorded}
    if isinstance(found, list) and isinstance(recorded, list) and len(found) == len(recorded):
        return list(map(known_part, found, recorded, strict=True))
    return found


def recorded(site, name):
    return json.loads((site.folder / f"{name}.json").read_text())


class Case(unittest.TestCase):
    maxDiff = None

    def unpack(self, name, program="orrery"):
        folder = Path(tempfile.mkdtemp(prefix="orrery_releases_"))
        self.addCleanup(shutil.rmtree, folder)
        with tarfile.open(DATA / f"{name}.tar.xz") as archive:
            archive.extractall(folder)
        site = Site(folder, BUILD / program, BUILD / f"orrery_program_{name[:7]}")
        self.addCleanup(site.stop)
        return site

    def unpack_with(self, name, client):
        """`client` is the program that reads the data through the installed libraries."""
        site = self.unpack(name)
        site.program = client
        return site

    def assert_serves(self, site, stores):
        site.start(stores)
        self.assert_whole(site, stores)

    def assert_whole(self, site, stores):
        expected = (site.folder / "pairs.txt").read_text()
        self.assertGreater(expected.count("\n"), 40)
        self.assertEqual(site.client("dump", stores), expected)

    def assert_refused(self, site, line, code, pattern):
        before = contents(site.folder)
        self.assertRegex(site.run(line, code).errors, pattern)
        self.assertEqual(contents(site.folder), before, line)

    def await_equal_replicas(self, site):
        wait_for("the replicas are equal", TIMEOUT_S, lambda: site.run("ctl checksum", None).exit_code == 0)

    def kill_while_converting(self, site, first_step):
        """Starts and finalizes the cluster, killing each store once, at a step of its own. Returns what they had written."""
        steps = {store: first_step + offset for offset, store in enumerate("123")}
        idents = {store: (site.folder / f"store-{store}/IDENT").read_bytes() for store in steps}
        phases = set()
        for store, step in steps.items():
            site.start(store, variables=PRELOAD | {"KILL_AT_STEP": str(step)})

        def finalize():
            exit_code = site.run("ctl upgrade finalize --timeout 2", None).exit_code
            for store in [store for store in steps if site.processes[store].poll() is not None]:
                self.assertEqual(site.processes[store].returncode, -signal.SIGKILL)
                folder = site.folder / f"store-{store}"
                phases.add(((folder / "IDENT").read_bytes() != idents[store]) + (folder / "engine/JOURNAL").exists()
                           + any(folder.glob("engine/*.jnl")))
                site.run(f"inspect store-{store} verify")
                del steps[store]
                site.start(store)
            return exit_code == 0 and not steps

        wait_for("every store was killed, and the upgrade is finalized", TIMEOUT_S, finalize)
        self.assertEqual(len(list(site.folder.glob("store-?/engine/JOURNAL"))), 3)
        return phases

    def assert_converts(self, name, prepare, check):
        """The cluster gets its journals, whichever step of that its stores are killed at."""
        phases = set()
        first_steps = list(range(1, CONVERSION_STEPS, 3))
        # Other syncs of a store can shift the count past a phase that lasts one step. Then the steps are tried again.
        for number, first_step in enumerate(first_steps * 4):
            if number >= len(first_steps) and len(phases) == 4:
                break
            site = self.unpack(name)
            prepare(site)
            phases |= self.kill_while_converting(site, first_step)
            check(site)
            self.await_equal_replicas(site)
            site.stop()
        self.assertEqual(phases, {0, 1, 2, 3})  # Nothing; IDENT; JOURNAL too; a segment too.

    def assert_as_recorded(self, site, name, found):
        expected = recorded(site, name)
        self.assertEqual(found.keys(), expected.keys())
        for part in expected:
            with self.subTest(f"{name}: {part}"):
                self.assertTrue(expected[part])
                self.assertEqual(known_part(found[part], expected[part]), expected[part])


def main():
    """Runs the chosen tests of the calling file. Fails at once if the file has a class that no ctest would run."""
    suites = unittest.defaultTestLoader.loadTestsFromModule(sys.modules["__main__"])
    classes = {type(test).__name__ for suite in suites for test in suite}
    if ARGUMENTS.listed is not None and classes != set(ARGUMENTS.listed.split(",")):
        sys.exit(f"{sys.argv[0]} has the test classes {','.join(sorted(classes))}, "
                 f"but tests/releases/CMakeLists.txt lists {ARGUMENTS.listed}")
    with contextlib.nullcontext() if ARGUMENTS.no_addresses else reserve_addresses():
        unittest.main(argv=[sys.argv[0], *ARGUMENTS.tests], verbosity=2)
