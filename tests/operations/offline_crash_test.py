"""Kills and power losses within the offline commands that run only on real disks. The simulator covers `orrery recover`.

Each test judges a sample of the crashes. ORRERY_CRASH_SEED draws another sample, and ORRERY_CRASH_FACTOR multiplies its size.
"""

import collections
import os
import random
import shutil
import tarfile

from cluster_case import ORRERY, ClusterCase, main
from common import ROOT, capture
from disk_images import KILL, POWER_LOSS, TIMEOUT_S, read_files, record, write_files

OK, REFUSED = 0, 6
SEED = os.environ.get("ORRERY_CRASH_SEED", "1")
FACTOR = int(os.environ.get("ORRERY_CRASH_FACTOR", "1"))
READS = ["regions", "scan --expired", "scan --kind txn"]


def sample(images, count):
    """Takes no pair of an operation and a kind of file twice before it has taken every other."""
    draw = random.Random(SEED)
    by_kind = collections.defaultdict(list)
    for image in images:
        by_kind[image.kind()].append(image)
    order = []
    for kind in sorted(by_kind):
        draw.shuffle(by_kind[kind])
        order += [(turn + draw.random(), image) for turn, image in enumerate(by_kind[kind])]
    return [image for _, image in sorted(order, key=lambda each: each[0])[:count * FACTOR]]


def below(files, folder):
    return {name.removeprefix(folder + "/"): content for name, content in files.items()
            if name.startswith(folder + "/") and not name.endswith("process.lock")}


class CrashCase(ClusterCase):
    def unpack(self, name):
        self.site = self.folder / "site"
        with tarfile.open(ROOT / f"tests/releases/data/{name}.tar.xz") as archive:
            archive.extractall(self.site)
        self.restore(read_files(self.site))  # As the present user.

    def restore(self, files):
        shutil.rmtree(self.site)
        write_files(files, self.site)

    def record(self, line):
        return record([ORRERY, *line.split()], self.site)

    def tool(self, line, codes=(OK,)):
        done = capture([ORRERY, *line.split()], TIMEOUT_S, cwd=self.site)
        self.assertIn(done.exit_code, codes, f"{line}: {done.output[-500:]}{done.errors}")
        return done

    def inspect(self, store, reads, flags=""):
        """What the directory holds. It must be sound, and reading it must change nothing."""
        before = read_files(self.site)
        self.tool(f"inspect {store} {flags} verify")
        found = [self.tool(f"inspect {store} {flags} {words} -o json").output for words in reads]
        self.assertTrue(read_files(self.site) == before)
        return found

    def judge(self, recording, images, check):
        self.assertLessEqual({KILL, POWER_LOSS}, {image.crash for image in recording.images})
        for image in images:
            with self.subTest(f"{image.crash} after {image.step}"):
                self.restore(image.files)
                check()
        print(f"{self.id()}: {len(recording.steps)} operations, {len(images)} of {len(recording.images)} crashes judged")


class Migration(CrashCase):
    def test_a_second_run_completes_it_and_keeps_the_old_data(self):
        self.unpack("6e614ba-killed")
        stores = ["store-2", "store-3"]
        line = "migrate " + " ".join(stores)
        old = read_files(self.site)
        recording = self.record(line)
        expected = self.inspect(stores[0], ["scan"])
        self.assertEqual(expected[0].count("\n"), (self.site / "pairs.txt").read_text().count("\n"))
        replicas = {store: self.inspect(store, ["regions"]) for store in stores}

        def check_migrated():
            for store in stores:
                self.assertEqual(self.inspect(store, ["scan", "regions"]), expected + replicas[store])
                self.assertTrue(below(read_files(self.site), f"{store}/format-0") == below(old, store))

        def check_interrupted():
            for store in stores:  # It is either refused, as by a starting store, or whole.
                done = self.tool(f"inspect {store} scan -o json", (OK, REFUSED))
                self.assertTrue([done.output] == expected or "orrery migrate" in done.errors, done.errors)
            self.tool(line)
            check_migrated()

        self.restore(recording.durable_end)
        check_migrated()
        # Most operations build engines in the scratch folder. Those from the first mark on decide and switch.
        first_mark = next(i for i, image in enumerate(recording.images) if "PREPARED" in image.step)
        images = sample(recording.images[:first_mark], 2) + sample(recording.images[first_mark:], 8)
        self.judge(recording, images, check_interrupted)


class Inspection(CrashCase):
    KEY = "--key-file master.key"

    def setUp(self):
        super().setUp()
        self.unpack("085b90f-encrypted")
        self.expected = self.inspect("store-1", READS, self.KEY)
        self.assertTrue(all(self.expected))

    def check_whole(self, flags=KEY):
        self.assertEqual(self.inspect("store-1", READS, flags), self.expected)

    def test_reading_has_no_operation_at_which_a_crash_could_fall(self):
        before = read_files(self.site)
        for words in [*READS, "log --region 2", "stats", "keyspaces", "locks", "files", "manifest", "verify"]:
            self.assertEqual(self.record(f"inspect store-1 {self.KEY} {words}").steps, [], words)
        self.assertEqual(self.record("encryption status store-1").steps, [])
        self.assertTrue(read_files(self.site) == before)

    def test_compaction_keeps_the_data_and_can_be_repeated(self):
        line = f"inspect store-1 {self.KEY} compact"
        recording = self.record(line)

        def check():
            self.tool(f"inspect store-1 {self.KEY} verify")
            self.tool(line)
            self.check_whole()

        self.restore(recording.durable_end)
        self.check_whole()
        self.judge(recording, sample(recording.images, 6), check)

    def test_a_rotation_leaves_the_old_key_or_the_new_one_and_can_be_repeated(self):
        new = os.urandom(32).hex() + "\n"
        (self.site / "new.key").write_text(new)
        (self.site / "both.key").write_text(new + (self.site / "master.key").read_text())
        line = "encryption rotate store-1 --key-file both.key"
        recording = self.record(line)

        def check():
            self.tool("inspect store-1 --key-file both.key verify")
            self.tool(line)
            self.check_whole("--key-file new.key")

        self.restore(recording.durable_end)
        self.check_whole("--key-file new.key")
        self.judge(recording, recording.images, check)


if __name__ == "__main__":
    main()
