"""Conveniences of the command line: completion, endpoints, keyspaces, formats by extension, transactional reads and units."""

import json
import subprocess

from cluster_case import ORRERY, WITHOUT_PD, ClusterCase, main
from clusters import FaultyCluster
from common import capture, free_ports, must


class CommandLine(ClusterCase):
    def test_bash_completes_commands_and_options(self):
        def candidates(*words):
            script = ('source <("$1" completion bash); COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); '
                      '_orrery "$1" "${@: -1}"; echo "${COMPREPLY[@]}"')
            return must(["bash", "-c", script, "bash", ORRERY, *words], "bash").split()

        self.assertEqual(candidates("ctl", "hea"), ["health"])
        self.assertEqual(candidates("ctl", "store", "maintenance", "--store", "1", "--no-"), ["--no-wait"])
        self.assertEqual(candidates("kv", "load", ""), [])
        self.assertEqual(candidates("backup", "prune", "backups", "--kee"), ["--keep", "--keep-days"])

    def test_bench_offers_no_more_than_its_rate(self):
        self.found(count=1)
        result = json.loads(self.orrery("bench", "put", "--rate", 100, "--seconds", 1, "--warmup", 0, "-o", "json"))
        self.assertIn(result["put"]["count"], range(1, 101))

    def test_numbers_are_decimal_and_lists_may_have_blanks(self):
        cluster = self.found(count=1)
        endpoints = ["--endpoints", f" 127.0.0.1:{cluster.port(1)} ,\r"]
        for number in range(20):
            must([ORRERY, "kv", "put", f"key{number:02}", "v", *endpoints], "kv put")
        for limit, rows in (("010", 10), ("019", 19), ("0x10", 16), (" 7 ", 7)):
            self.assertEqual(len(must([ORRERY, "kv", "scan", "--limit", limit, *endpoints], "kv scan").splitlines()), rows)
        for flag, value, cause in (("--limit", 2**64, str(2**64)), ("--limit", "1e3", "1e3"),
                                   ("--timeout", "nan", "not a number")):
            done = capture([ORRERY, "kv", "scan", flag, value, *endpoints])
            self.assertEqual(done.exit_code, 1)
            self.assertIn(cause, done.errors)

    def test_only_a_new_file_is_made_private(self):
        self.found(count=1)
        self.orrery("kv", "put", "k", "new")
        old, new = self.folder / "old", self.folder / "new"
        old.write_text("longer than new")
        old.chmod(0o644)
        for path, mode in ((old, 0o644), (new, 0o600)):
            self.orrery("kv", "get", "k", "--file", path)
            self.assertEqual((path.read_text(), path.stat().st_mode & 0o777), ("new", mode))

    def test_a_file_is_read_by_its_extension_only_if_the_default_fails(self):
        self.found(count=1)
        files = {"Sheet.CSV": ('a;"1;2"\r\n'.encode("utf-8-sig"), "a", "1;2"),
                 "sheet.tsv": ("b\t3\n".encode("utf-16"), "b", "3"),
                 "packages.csv": (b"Package: c,d\n", "c,d", "Package: c,d")}
        for name, (content, key, value) in files.items():
            (self.folder / name).write_bytes(content)
            self.orrery("kv", "load", self.folder / name)
            self.assertEqual(self.orrery("kv", "get", key).strip(), value)

    def test_txn_reads_transactional_keys_over_several_pages(self):
        cluster = self.found(count=1)
        keys = [f"k{number:03}" for number in range(200)]
        script = "begin\n" + "".join(f"put {key} v{key}\n" for key in keys) + "commit\n"
        subprocess.run([ORRERY, "kv", "shell", "--config", cluster.config], input=script, text=True, check=True,
                       capture_output=True, timeout=120)
        self.orrery("kv", "put", "k007", "raw")
        self.assertEqual(self.orrery("kv", "get", "--txn", "k007").strip(), "vk007")
        self.assertEqual(self.orrery("kv", "scan", "--txn", "--keys-only").split(), keys)
        self.assertEqual(self.orrery("kv", "scan", "--txn", "--keys-only", "--reverse", "--prefix", "k1").split(), keys[:99:-1])

    def test_one_endpoint_stands_for_the_cluster_file(self):
        absent = f"127.0.0.1:{free_ports(1)}"
        addresses = []
        for number, shape in enumerate(({}, WITHOUT_PD)):
            cluster = self.define(folder=self.folder / str(number), cluster_id=7 + number, **shape).found()
            addresses.append(f"127.0.0.1:{cluster.port(3)}")
            endpoints = ["--endpoints", f"{absent},{addresses[-1]}"]
            must([ORRERY, "kv", "put", "k", "v", *endpoints], "kv put")
            self.assertEqual(cluster.run("kv", "get", "k").strip(), "v")
            for command in ("status", "checksum", "health"):
                must([ORRERY, "ctl", command, *endpoints], command)
            self.assertNotIn("refused the connection", cluster.log(3).read_text())
            cluster.stop(1, kill=True)
            self.assertIn("store 1 does not answer", capture([ORRERY, "ctl", "health", *endpoints]).output)
        wrong = ((absent, 3, absent), (",".join(addresses), 6, "of cluster 8"), ("no where", 1, "no where"))
        for endpoints, code, cause in wrong:
            done = capture([ORRERY, "kv", "get", "k", "--endpoints", endpoints])
            self.assertEqual(done.exit_code, code)
            self.assertIn(cause, done.errors)

    def test_a_keyspace_is_read_written_and_deleted_apart_from_its_neighbours(self):
        cluster = self.found(count=1)
        records = self.folder / "records.tsv"
        records.write_text("".join(f"bulk{number:04}\t{number}\n" for number in range(3000)))
        for name in ("DEFAULT", "a", "b", "c"):
            if name != "DEFAULT":
                cluster.ctl("keyspace", "create", name)
            self.orrery("kv", "put", "k", name, "--keyspace", name)
            self.orrery("kv", "load", records, "--keyspace", name, *(["--ingest"] if name != "a" else []))
            subprocess.run([ORRERY, "kv", "shell", "--config", cluster.config, "--keyspace", name],
                           input=f"begin\nput t {name}\nput u {name}\ncommit\n", text=True, check=True,
                           capture_output=True, timeout=120)
        used = [row["number"] for row in cluster.ctl("keyspace", "list")]
        self.assertCountEqual([row["keyspace"] for row in cluster.ctl("keyspace", "delete", "b")], ["DEFAULT", "a", "c"])
        for name in ("DEFAULT", "a", "c"):
            self.assertEqual(self.orrery("kv", "get", "k", "--keyspace", name).strip(), name)
            self.assertIn("3001 pairs", self.orrery("kv", "checksum", "--keyspace", name))
            self.assertEqual(self.orrery("kv", "scan", "--txn", "--reverse", "--keyspace", name).split(), ["u", name, "t", name])
        for words, cause in ((["kv", "get", "k", "--keyspace", "b"], "no keyspace"),
                             (["ctl", "keyspace", "delete", "DEFAULT"], "default")):
            done = capture([ORRERY, *words, "--config", cluster.config])
            self.assertEqual(done.exit_code, 1)
            self.assertIn(cause, done.errors)
        present = {row["keyspace"]: row for row in cluster.ctl("keyspace", "create", "b")}
        self.assertNotIn(present["b"]["number"], used)
        self.assertEqual(present["b"]["state"], "active")
        cluster.stop(1, kill=False)
        listed = must([ORRERY, "inspect", cluster.data(1), "keyspaces", "-o", "json"], "inspect")
        numbers = [row["number"] for row in json.loads(listed)]
        self.assertEqual(numbers, sorted(row["number"] for row in present.values()))

    def test_an_import_that_cannot_fit_is_refused_before_it_writes(self):
        cluster = self.found("[storage]\nreserve_bytes = 1000000\n", count=1, launcher=FaultyCluster)
        records = self.folder / "records.tsv"
        records.write_text("".join(f"k{number:05}\t{'v' * 1000}\n" for number in range(20000)))
        with cluster.fault("size", {1: cluster.used_bytes(1) + 10_000_000}):
            self.until("the store reports its space", lambda: 0 < cluster.ctl("store", "list")[0]["free_bytes"] < 10_000_000)
            done = capture([ORRERY, "kv", "load", records, "--ingest", "--config", cluster.config])
        self.assertIn("nothing was written", done.errors)
        self.assertEqual(json.loads(self.orrery("restore", "--list", "-o", "json")), [])

    def test_online_settings_take_units(self):
        cluster = self.found(count=1)
        cluster.ctl_text("config", "set", "down_after_ms=2h")
        self.assertIn("7200000", cluster.ctl_text("config", "show"))


if __name__ == "__main__":
    main(overlap=True)
