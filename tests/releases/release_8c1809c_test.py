"""The data and the program of release 0.2.0 with today's build."""
import json
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor

import contents_8c1809c as contents_020
from case import BUILD, Case, known_part, main
from user_program import UserProgram

PROGRAM = UserProgram("8c1809c", BUILD)


class Cluster(Case):
    def test_killed_cluster_and_its_backups(self):
        cluster = self.unpack_with("8c1809c-killed", PROGRAM.against_today)
        full = self.unpack_with("8c1809c-backups", PROGRAM.against_release)
        incremental = self.unpack_with("8c1809c-backups", PROGRAM.against_today)
        with ThreadPoolExecutor() as pool:
            restored = (pool.submit(contents_020.read_backup, full, "full", "4"),
                        pool.submit(contents_020.read_backup, incremental, "incremental", "5"))
            found = contents_020.read_cluster(cluster)
        self.assert_as_recorded(cluster, "cluster", found)
        self.assert_as_recorded(full, "full", restored[0].result())
        self.assert_as_recorded(incremental, "incremental", restored[1].result())

        # The tombstones name four regions, and their neighbours have taken over the borders.
        self.assertEqual([len(store["merged"]) for store in found["stored"].values()], [4, 4, 4])
        self.assertFalse({region["id"] for region in found["regions"]} & set(found["stored"]["1"]["merged"]))
        for program in (PROGRAM.against_today, PROGRAM.against_release):
            cluster.program = program
            cluster.client("exercise", "123")
        cluster.run("ctl checksum --timeout 60")

        # The chain of backups goes on.
        shutil.copytree(full.folder / "backups", cluster.folder / "backups")
        [third] = contents_020.listing(cluster, "backup create backups --incremental")
        self.assertEqual(third["parent"], restored[1].result()["backup"]["id"])
        cluster.run("backup verify backups --all")


class Conversion(Case):
    def test_converts_when_killed_at_every_step(self):
        def prepare(site):
            site.program = PROGRAM.against_today
            contents_020.make_certificates(site, "123")

        def check(site):
            recorded, served = json.loads((site.folder / "cluster.json").read_text()), contents_020.read_served(site, "123")
            self.assertEqual({part: known_part(served[part], recorded[part]) for part in served},
                             {part: recorded[part] for part in served})

        self.assert_converts("8c1809c-killed", prepare, check)


class Redis(Case):
    def test_killed_orrery_redis(self):
        site = self.unpack("8c1809c-redis")
        self.assert_as_recorded(site, "redis", contents_020.read_standalone(site))


class Embedded(Case):
    def test_killed_embedded_database_and_its_backups(self):
        for program in (PROGRAM.against_today, PROGRAM.against_release):
            site = self.unpack_with("8c1809c-embedded", program)
            self.assert_as_recorded(site, "embedded", contents_020.read_embedded(site))
            site.client("embedded-exercise", "new")

    def test_statuses_and_assertions(self):
        for program in (PROGRAM.against_today, PROGRAM.against_release):
            site = self.unpack_with("8c1809c-headers", program)
            site.client("status", "-")
            self.assertEqual(site.client("unreachable", "-", -signal.SIGABRT), "unreachable: on purpose\n")


if __name__ == "__main__":
    main()
