"""The data, the program and the simulation module of release 0.4.0 with today's build."""
import json
import shutil

import contents_7d0e68f as contents_040
import etcd_calls
from case import BUILD, REFUSED, USAGE, Case, contents, main, recorded
from contents_085b90f import marks, read_changes
from contents_8c1809c import listing
from user_program import UserProgram

PROGRAM = UserProgram("7d0e68f", BUILD)
COMPACTED = 29  # StatusCode::kCompacted, with which the program exits if its cursor is refused.


class Cluster(Case):
    def test_killed_cluster_that_was_formed_by_joining(self):
        site = self.unpack("7d0e68f-killed")
        found = contents_040.read_cluster(site)
        self.assert_as_recorded(site, "cluster", found)
        self.await_equal_replicas(site)

        # The cursor from before the directories were copied has moved on, and the two others stay invalid.
        self.assertEqual(read_changes(site, "--prefix orders/ --cursor-file orders.cursor --until now"), [])
        self.assertIn("another history", site.run("watch --cursor-file undone.cursor --until now", REFUSED).errors)
        self.assertIn("keyspace that was deleted",
                      site.run("watch --keyspace shop --cursor-file shop.cursor --until now", REFUSED).errors)

        # The deleted keyspaces still refuse writes, and a new one gets neither their numbers nor their data.
        shop, gone = marks(site)["deleted"]
        for number in (shop, gone):
            self.assertIn("deleted", contents_040.put_by_number(site, number))
        site.run("ctl keyspace create gone")
        [number] = [row["number"] for row in listing(site, "ctl keyspace list")[0] if row["keyspace"] == "gone"]
        self.assertEqual(contents_040.put_by_number(site, number), "")
        self.assertEqual([row["key"] for row in contents_040.read_served(site, 1)["keyspaces"]["gone"]], ["late"])

        # etcd's revisions continue.
        self.assertGreater(etcd_calls.put(b"config", b"third"), max(row["modified"] for row in found["revisions"]))

        # The next backup continues the second history.
        backups = self.unpack("7d0e68f-backups")
        shutil.copytree(backups.folder / "backups", site.folder / "backups")
        [third] = listing(site, "backup create backups --incremental")
        self.assertEqual(third["parent"], recorded(backups, "end")["backups"][1]["id"])
        site.run("backup verify backups --all")


class Program(Case):
    def test_it_resumes_only_the_cursor_of_the_present_history(self):
        for program in (PROGRAM.against_today, PROGRAM.against_release):
            site = self.unpack_with("7d0e68f-killed", program)
            contents_040.start_machines(site)
            changes = [line.split(" ") for line in site.client("resume", "orders.cursor").splitlines()]
            feed = recorded(site, "cluster")["feed"]
            self.assertEqual([(words[0], words[-1]) for words in changes], [(event["op"], event["commit"]) for event in feed])
            self.assertEqual(changes[0][1:3], ["orders/1", "paid"])
            self.assertIn("another history", site.client("resume", "undone.cursor", COMPACTED))
            self.assertEqual(site.client("move", "apple"), "2\n")
            self.assertEqual(site.run("kv get orders/last --txn").output, "2\n")
            site.stop()


class Backups(Case):
    def test_restores_each_of_two_histories(self):
        for moment, order, keyspaces in (("undone", "undone", {"gone", "shop"}), ("end", "paid", {"shop"})):
            site = self.unpack("7d0e68f-backups")
            found = contents_040.read_restored(site, moment)
            self.assert_as_recorded(site, moment, found)
            self.assertEqual(site.run("kv get orders/1 --txn").output, f"{order}\n")
            self.assertEqual(found["keyspaces"].keys(), keyspaces)
            self.assertIn("--backup", site.run("restore backups", USAGE).errors)
            site.stop()


class History(Case):
    def test_a_later_campaign_runs_the_module_and_replays_the_stored_failure(self):
        for module in (PROGRAM.module_against_today, PROGRAM.module_against_release):
            site = self.unpack("7d0e68f-history", "orrery-sim")
            [before] = recorded(site, "history/failures")["failures"]
            runs, nights = contents(site.folder / "history/runs"), recorded(site, "history/ledger")["nights"]
            # Without its scenario, only the stored capsule can reproduce the failure.
            (site.folder / "scenarios/overdraft.toml").unlink()
            [after] = contents_040.run_campaign(site, module, "later", "--seeds 1", contents_040.VIOLATION)["failures"]

            self.assertEqual((after["signature"], after["previous_state"], after["state"]), ("safety/overdrawn", "open", "open"))
            for name in ("id", "first_seen", "story"):
                self.assertEqual(after[name], before[name])
            self.assertLess(runs.items(), contents(site.folder / "history/runs").items())
            self.assertEqual(recorded(site, "history/ledger")["nights"][:-1], nights)
            [result] = map(json.loads, (site.folder / "later/results.jsonl").read_text().splitlines())
            self.assertEqual((result["scenario"], result["outcome"]), ("orders", "ok"))
            self.assertGreater(result["acknowledged"], 0)


if __name__ == "__main__":
    main()
