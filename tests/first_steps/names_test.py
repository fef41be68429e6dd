"""The programs have every command, flag, configuration key and metric that the manual names: names_test.py BUILD"""
import pathlib
import sys
import unittest

from common import ROOT
from manual import pages
from manual.names import Names
from manual.programs import Programs

NAMES = Names(Programs(pathlib.Path(sys.argv[1])))


class Manual(unittest.TestCase):
    maxDiff = None

    def test_no_page_has_a_wrong_name(self):
        self.assertGreater(len(pages.all_pages()), 50)
        found = [f"{page.relative_to(ROOT)}: {wrong}" for page in pages.all_pages() for wrong in NAMES.wrong(page.read_text())]
        self.assertEqual(found, [])


class WrongNames(unittest.TestCase):
    def check(self, *cases):
        """Each page passes with the right name in it, and has one complaint, about the name, with the wrong one."""
        for page, right, wrong in cases:
            with self.subTest(page):
                self.assertEqual(NAMES.wrong(page.replace("@", right)), [])
                (complaint,) = NAMES.wrong(page.replace("@", wrong))
                self.assertIn(wrong, complaint)

    def test_commands(self):
        self.check(("`orrery @`", "restore", "restor"),
                   ("`ctl region @ --region 7`", "merge", "join"),
                   ("`orrery inspect store-1 @`", "verify", "check"),
                   ("    build/release/orrery-sim @ --seed 7\n", "view", "show"))

    def test_flags(self):
        self.check(("```sh\norrery kv get a @ b\n```", "--file", "--ttl"),  # A flag of another command.
                   ("1. Then:\n   ```sh\n   x=$(retry orrery kv scan \\\n     @ 3)\n   ```", "--limit", "--limits"),
                   ("```console\n$ orrery kv scan | orrery kv load @ a\n--output\n```", "-c", "-x"),
                   ("```sh\norrery kv put a b   # or @ 5\n```", "--ttl", "--expire"),
                   ("`orrery-sim serve @ 7 -- python3 app.py --own`", "--seed", "--seeds"),
                   ("`backup prune\n[@ N]`", "--keep", "--kept"),
                   ("Use `@ FILE`.", "--key-file", "--keyfile"),
                   ("`./ci/test @`", "--full", "--fuller"),
                   ("`examples/serve/counter.py` has `@`.", "--fixed", "--repaired"))

    def test_configuration_keys(self):
        self.check(*((f"`{section}.@`", name, name + "s") for section, _, name in (
                       key.rpartition(".") for key in ("raft.tick_ms", "store.address", "redis.standalone", "cluster_tls.mode"))),
                   ("`raft.@ = false`", "lease_reads", "leases"),
                   ("`@.memory_bytes`", "limits", "limit"),
                   ("`@`", "merge_after_ms", "merge_later_ms"),
                   ("```toml\n[storage]\n@ = true\n```", "compress", "zstd"),
                   ("```toml\ncluster_id = 7\n[@]\nreplicas = 3\n```", "placement", "placing"),
                   ("`redis.@`", "password", "passwords"),
                   ("`orrery ctl config set auth.@=true`", "required", "needed"),
                   ("`orrery ctl config set replicas=3 @=80`", "full_percent", "fullness"))

    def test_metrics(self):
        self.check(("`@{role}`", "orrery_regions", "orrery_region"),
                   ("`@*`", "orrery_gc_", "orrery_garbage_"),
                   ("`orrery_rocksdb_block_cache_{hits,@}`", "misses", "losses"))


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
