"""The data and the program of release 0.3.0 with today's build."""
import json
import secrets
import shutil

import contents_085b90f as contents_030
import etcd_calls
from case import BUILD, REFUSED, Case, main, recorded
from contents_8c1809c import listing
from fixtures import HOST, PORT
from user_program import UserProgram

PROGRAM = UserProgram("085b90f", BUILD)


class Cluster(Case):
    def test_killed_cluster_and_its_cursors(self):
        site = self.unpack("085b90f-killed")
        stored = contents_030.read_shards(site)
        with contents_030.running_hosts(site):
            found = contents_030.read_cluster(site)
            self.assert_as_recorded(site, "cluster", found | {"stored": stored})
            site.run("ctl checksum --timeout 60")

            # The cursor file has moved on, and etcd's revisions continue.
            self.assertEqual(contents_030.read_changes(site, "--prefix orders/ --cursor-file orders.cursor --until now"), [])
            self.assertGreater(etcd_calls.put(b"config", b"third"), max(row["modified"] for row in found["etcd"]))

            # The chain of backups goes on.
            backups = self.unpack("085b90f-backups")
            shutil.copytree(backups.folder / "backups", site.folder / "backups")
            [second] = listing(site, "backup create backups --incremental")
            self.assertEqual([second["parent"]], [row["id"] for row in recorded(backups, "backup")["backups"]])
            site.run("backup verify backups --all")


class Feed(Case):
    def test_a_program_resumes_from_the_stored_cursor(self):
        programs = PROGRAM.against_today, PROGRAM.against_release
        site = self.unpack("085b90f-killed")
        expected = [f"{event['op']} {contents_030.bytes_of(event, 'key').hex()} {contents_030.bytes_of(event, 'value').hex()} "
                    f"{event['start']} {event['commit']}" for event in recorded(site, "cluster")["feed"]]
        self.assertEqual(len(expected), 5)
        with contents_030.running_hosts(site):
            for site.program in programs:
                self.assertEqual(site.client("feed-resume", f"{HOST}:{PORT + 1}").splitlines(), expected)
                site.client("feed-exercise", f"{HOST}:{PORT + 1}")


class Backups(Case):
    def test_restores_the_backup_and_two_later_moments(self):
        states = set()
        for moment in ("backup", "middle", "end"):
            site = self.unpack("085b90f-backups")
            found = contents_030.read_restored(site, moment)
            self.assert_as_recorded(site, moment, found)
            states.add(json.dumps(found["txn"]))
        self.assertEqual(len(states), 3)


class Encrypted(Case):
    def test_killed_store(self):
        site = self.unpack("085b90f-encrypted")
        (site.folder / "wrong.key").write_text(secrets.token_hex(32))
        self.assert_refused(site, "store --id 1 --key-file wrong.key", REFUSED, "key")
        self.assert_as_recorded(site, "store", contents_030.read_encrypted(site))

    def test_killed_store_after_a_rotation(self):
        site = self.unpack("085b90f-encrypted")
        key, new = site.folder / "master.key", secrets.token_hex(32)
        key.write_text(f"{new}\n{key.read_text()}")
        site.run("encryption rotate store-1 --key-file master.key")
        key.write_text(new)
        self.assert_as_recorded(site, "store", contents_030.read_encrypted(site))


class Embedded(Case):
    def test_killed_encrypted_database_and_its_backup(self):
        for program in (PROGRAM.against_today, PROGRAM.against_release):
            site = self.unpack_with("085b90f-embedded", program)
            self.assert_as_recorded(site, "embedded", contents_030.read_embedded(site))
            site.client("embedded-exercise", "embedded")


class Ledger(Case):
    def test_a_later_campaign_continues_it(self):
        site = self.unpack("085b90f-ledger", "orrery-sim")
        before = recorded(site, "ledger/ledger")
        [signature] = before["nights"][-1]["failures"]
        # With fewer than five seeds in all, no probe is expected often enough for its silence to fail the campaign.
        report = contents_030.run_campaign(site, "later", "--scenarios passes,fails --seeds 1 --first-seed 6",
                                           contents_030.NO_PROGRESS)
        self.assertIn(f"1 x {signature} (known)", report)
        self.assertIn(before["nights"][-1]["label"], (site.folder / "later/report.html").read_text())

        after = recorded(site, "ledger/ledger")
        *earlier, later = after["nights"]
        self.assertEqual(earlier, before["nights"])
        self.assertEqual((later["label"].split()[-1], later["seeds"], later["failures"]), ("later", 2, {signature: 1}))

        expected = before["scenarios"]
        self.assertGreater(len(expected["passes"]["seen"]), 10)
        for result in map(json.loads, (site.folder / "later/results.jsonl").read_text().splitlines()):
            scenario = expected[result["scenario"]]
            scenario["seeds"] += 1
            for kind in ("probe", "fault", "plan"):
                for name, count in result[f"{kind}s"].items():
                    hits, seeds = scenario["seen"].get(f"{kind} {name}", (0, 0))
                    if count > 0:
                        scenario["seen"][f"{kind} {name}"] = [hits + count, seeds + 1]
        # A ledger forgets the probes that have left the program, and nothing else.
        for name, scenario in expected.items():
            for lost in scenario["seen"].keys() - after["scenarios"][name]["seen"].keys():
                if lost.startswith("probe ") and lost.removeprefix("probe ").encode() + b"\0" not in site.orrery.read_bytes():
                    del scenario["seen"][lost]
        self.assertEqual(after["scenarios"], expected)


if __name__ == "__main__":
    main()
