"""`orrery kv load --ingest` on real clusters."""

import base64
import json
import random
import signal
import subprocess

from cluster_case import ORRERY, WITHOUT_PD, ClusterCase, main
from common import capture, start, stop

USAGE, STORAGE, REFUSED = 1, 5, 6


def shuffled_pairs(count, value_bytes):
    draw = random.Random(count)
    pairs = [(f"key{i:07}", draw.randbytes(value_bytes // 2).hex()) for i in range(count)]
    draw.shuffle(pairs)
    return pairs


class Ingest(ClusterCase):
    def setUp(self):
        super().setUp()
        self.temp = self.folder / "temp"
        self.temp.mkdir()

    def tsv(self, pairs, name="records.tsv"):
        path = self.folder / name
        path.write_text("".join(f"{key}\t{value}\n" for key, value in pairs))
        return path

    def command(self, path, *words, form="tsv"):
        return [ORRERY, "kv", "load", "--ingest", path, "--format", form, "--temp-dir", self.temp, "-c", self.cluster.config,
                "-o", "json", *words]

    def ingest(self, path, *words, form="tsv", **options):
        done = capture(self.command(path, *words, form=form), 300, **options)
        self.assertEqual(done.exit_code, 0, done.errors)
        return json.loads(done.output)

    def refused(self, code, words, command):
        done = capture(command, 120)
        self.assertEqual(done.exit_code, code, done.errors)
        self.assertIn(words, done.errors)

    def stored(self):
        return [(row["key"], row["value"]) for row in map(json.loads, self.orrery("kv", "scan", "-o", "json").splitlines())]

    def jobs(self):
        return json.loads(self.orrery("restore", "--list", "-o", "json"))

    def kill_in_the_middle(self, path):
        process = start(self.command(path, "--rate", "100KiB"), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        self.addCleanup(stop, process, 0)
        with process.stderr as lines:
            self.assertTrue(any(line.startswith("importing: ") for line in lines))
            process.send_signal(signal.SIGKILL)
        process.wait()
        self.assertEqual(list(self.temp.iterdir()), [])
        self.assertRegex(self.jobs()[0]["source"], r"^import [0-9a-f]{32}$")

    def test_more_than_one_run_from_a_pipe_and_the_last_record_wins(self):
        self.found()
        pairs = shuffled_pairs(18_000, 4000)
        pairs += [(key, "again") for key, _ in pairs[::7]]
        feeder = start(["cat", self.tsv(pairs)], stdout=subprocess.PIPE)
        with feeder.stdout as pipe:
            report = self.ingest("-", stdin=pipe)
        stop(feeder)
        self.assertEqual((report["records"], report["keys"], report["written_keys"]), (len(pairs), 18_000, 18_000))
        self.assertTrue(self.stored() == sorted(dict(pairs).items()))

    def test_formats_and_the_limits_of_keys_and_values_without_a_placement_driver(self):
        self.found(count=1, **WITHOUT_PD)
        paragraphs = self.folder / "packages"
        paragraphs.write_text("title\nName: b\nSize: 2\n\nName: a\nSize: 1\n")
        self.ingest(paragraphs, "--key-field", "Name", "--prefix", "p/", "--skip-lines", 1, form="paragraphs")
        self.assertEqual([(key, value.strip()) for key, value in self.stored()],
                         [("p/a", "Name: a\nSize: 1"), ("p/b", "Name: b\nSize: 2")])
        self.orrery("kv", "delete-range", "--all")
        extremes = {b"\xff" * 4096: b"x" * (8 << 20), b"\0": b"", b"\0\0": b"\xfe\n"}
        lines = self.folder / "extremes.json"
        lines.write_text("".join(json.dumps({"key_base64": base64.b64encode(key).decode(),
                                             "value_base64": base64.b64encode(value).decode()}) + "\n"
                                 for key, value in extremes.items()))
        self.assertEqual(self.ingest(lines, form="json")["keys"], 3)
        self.assertIn("verified 3 records", self.orrery("kv", "verify", "--format", "json", lines))
        self.assertEqual(self.ingest(self.tsv([]))["keys"], 0)

    def test_only_the_range_of_the_records_must_be_empty(self):
        self.found(count=1)
        path = self.tsv([("d", "new"), ("b", "new")])
        for key in "bcd":
            self.orrery("kv", "put", key, "old")
            self.refused(REFUSED, "needs all keys from b to d to be absent", self.command(path))
            self.assertEqual((self.stored(), self.jobs()), ([(key, "old")], []))
            self.orrery("kv", "del", key)
        self.orrery("kv", "put", "a", "old")
        self.orrery("kv", "put", "--base64", base64.b64encode(b"d\0").decode(), base64.b64encode(b"old").decode())
        self.ingest(path)
        self.assertEqual(self.stored(), [("a", "old"), ("b", "new"), ("d", "new"), ("d\0", "old")])

    def test_bad_input_changes_nothing(self):
        self.found(count=1)
        good = shuffled_pairs(100, 20)
        path = self.tsv(good)
        self.refused(USAGE, "line 101", self.command(self.tsv([*good, ("", "no key")], "empty-key")))
        self.refused(USAGE, "line 101", self.command(self.tsv([*good, ("k" * 4097, "v")], "long-key")))
        self.refused(USAGE, "absent.tsv", self.command(self.folder / "absent.tsv"))
        self.refused(USAGE, "--rate", self.command(path, "--rate", "fast"))
        self.refused(USAGE, "--rate requires --ingest", [ORRERY, "kv", "load", path, "--rate", "1MiB"])
        self.refused(STORAGE, "cannot write a temporary file in",
                     ["sh", "-c", 'trap "" XFSZ; ulimit -f 1; exec "$@"', "sh",
                                                             *self.command(path)])
        self.temp.rmdir()
        self.refused(USAGE, f"cannot create a temporary file in {self.temp}", self.command(path))
        self.assertEqual((self.stored(), self.jobs()), ([], []))

    def test_a_killed_import_is_aborted_or_resumed_by_the_same_records(self):
        self.found(count=1)
        pairs = shuffled_pairs(10_000, 2000)
        path = self.tsv(pairs)
        self.orrery("kv", "put", "outside", "old")
        self.kill_in_the_middle(path)
        self.orrery("restore", "--abort")
        self.assertEqual(self.stored(), [("outside", "old")])

        self.kill_in_the_middle(path)
        self.assertEqual(self.orrery("kv", "get", "outside"), "old\n")
        self.assertNotEqual(capture([ORRERY, "kv", "get", "key0000000", "-c", self.cluster.config, "--timeout", 1]).exit_code, 0)
        self.refused(REFUSED, "orrery restore --abort", self.command(self.tsv([*pairs, (pairs[0][0], "other")], "other")))
        self.assertTrue(self.ingest(self.tsv(reversed(pairs)))["resumed"])
        self.assertTrue(self.stored() == [*sorted(pairs), ("outside", "old")])
        self.assertEqual(self.jobs(), [])


if __name__ == "__main__":
    main(overlap=True)
