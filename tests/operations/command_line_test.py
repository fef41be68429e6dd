"""Conveniences of the command line: completion, formats by extension, transactional reads and units."""

import subprocess

from cluster_case import ORRERY, ClusterCase, main
from common import must


class CommandLine(ClusterCase):
    def test_bash_completes_commands_and_options(self):
        def candidates(*words):
            script = ('source <("$1" completion bash); COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); '
                      '_orrery "$1" "${@: -1}"; echo "${COMPREPLY[@]}"')
            return must(["bash", "-c", script, "bash", ORRERY, *words], "bash").split()

        self.assertEqual(candidates("ctl", "hea"), ["health"])
        self.assertEqual(candidates("ctl", "store", "maintenance", "--store", "1", "--no-"), ["--no-wait"])
        self.assertEqual(candidates("kv", "load", ""), [])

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

    def test_online_settings_take_units(self):
        cluster = self.found(count=1)
        cluster.ctl_text("config", "set", "down_after_ms=2h")
        self.assertIn("7200000", cluster.ctl_text("config", "show"))


if __name__ == "__main__":
    main(overlap=True)
