"""`orrery recover` on clusters of real processes: the run-book as docs/operate/recovery.md gives it, and what is refused."""

import json
import os
import re
import shlex
import shutil
import textwrap

from cluster_case import ORRERY, WITHOUT_PD, ClusterCase, main
from common import ROOT, capture, free_ports, must, start, stop

OK, USAGE, ABSENT, STORAGE, REFUSED = 0, 1, 2, 5, 6
PAIRS = {f"key{i:03}": f"value {i}" for i in range(300)}


def run_book():
    """Its code blocks in order, as (language, text)."""
    section = (ROOT / "docs" / "operate" / "recovery.md").read_text().split("### Run-book")[1].split("\n### ")[0]
    return [(language, textwrap.dedent(text)) for language, text in re.findall(r"```(\w+)\n(.*?) *```", section, re.S)]


class RecoverCase(ClusterCase):
    def command(self, *words, code=OK, says=()):
        done = capture([ORRERY, *words], 120, cwd=self.folder)
        self.assertEqual(done.exit_code, code, f"{words}: {done.output}{done.errors}")
        for text in says:
            self.assertIn(text, done.output if code == OK else done.errors)
        return done.output

    def background(self, *words):
        with (self.folder / "background.log").open("a") as log:
            process = start([ORRERY, *words], stdout=log, stderr=log, cwd=self.folder)
        self.addCleanup(stop, process, 0)
        return process

    def load(self):
        (self.folder / "pairs").write_text("".join(json.dumps({"key": k, "value": v}) + "\n" for k, v in PAIRS.items()))
        self.orrery("kv", "load", "--format", "json", self.folder / "pairs")

    def pairs(self):
        return {row["key"]: row["value"] for row in map(json.loads, self.orrery("kv", "scan", "-o", "json").splitlines())}

    def settle(self):
        """Returns once every replica has every write, so that any survivor does."""
        checksum = [ORRERY, "ctl", "checksum", "-c", self.cluster.config]
        self.until("the replicas agree", lambda: capture(checksum, 120).exit_code == OK)

    def survey(self, *stores):
        for store in stores:
            self.command("recover", "inspect", f"store-{store}", says=[f"store-{store}.survey"])
        return [f"store-{store}.survey" for store in stores]

    def plan(self, *words):
        return json.loads(self.command("recover", "plan", "-o", "json", *words))

    def rename_cluster(self, plan):
        self.cluster.cluster_id = plan["new_cluster_id"]
        self.cluster.write_config()

    def voters(self):
        return {frozenset(peer["store"] for peer in region["peers"] if not peer["learner"]) for region in self.regions()}


class RunBook(RecoverCase):
    def follow(self, addresses):
        """Runs every block. Only the machines' paths and addresses, and the cluster id, are replaced."""
        printed = ""
        for language, text in run_book():
            if language == "toml":
                text = re.sub(r"cluster_id = \d+", "cluster_id = " + re.search(r"becomes cluster (\d+)", printed)[1], text)
                for store, address in addresses.items():
                    text = text.replace(f'"10.0.0.{store}:7700"\ndata_dir = "/var/lib/orrery"',
                                        f'"{address}"\ndata_dir = "{self.folder}/store-{store}"')
                self.assertNotRegex(text, r"10\.0\.0\.|/var/lib")
                self.cluster.config.write_text(text)
            elif text.startswith("orrery store"):
                for line in text.splitlines():
                    self.background(*shlex.split(line)[1:])
                self.until("the stores are up", lambda: self.stores_up() == set(addresses))
            else:
                path = {"PATH": f"{ORRERY.parent}:{os.environ['PATH']}"}
                script = text.replace("/var/lib/orrery", f"{self.folder}/store-1")
                printed += must(["sh", "-ec", script], text, 120, cwd=self.folder, env=os.environ | path)
        return printed

    def stores_up(self):
        listed = json.loads(self.orrery("ctl", "store", "list", "-o", "json"))
        return {store["store"] for store in listed if store["state"] == "up"}

    def test_two_of_three_stores_are_lost_and_return(self):
        cluster = self.found()
        self.orrery("ctl", "region", "split", "--key", "key100", "--key", "key200")
        self.orrery("ctl", "keyspace", "create", "tenant")
        self.load()
        self.assertEqual(cluster.redis(1, ["SET greeting hello"]), ["OK"])
        self.settle()
        old_regions = {region["id"] for region in self.regions()}
        old_timestamp = int(re.search(r"\d{15,}", self.orrery("ctl", "tso"))[0])
        old_config = shutil.copy(cluster.config, self.folder / "old.toml")
        cluster.kill_all()

        port = free_ports(2)
        first = cluster.tables[1]["address"]
        printed = self.follow({1: first, 4: f"127.0.0.1:{port}", 5: f"127.0.0.1:{port + 1}"})
        self.assertRegex(printed, r"MAY HAVE LOST.*\n.*\n\(first key\) +\(no end\) +the latest writes may be missing")
        self.assertEqual(self.pairs(), PAIRS)
        self.assertIn("tenant", self.orrery("ctl", "keyspace", "list"))
        self.assertGreater(int(re.search(r"\d{15,}", self.orrery("ctl", "tso"))[0]), old_timestamp)
        self.assertGreater(min(region["id"] for region in self.regions()), max(old_regions))
        self.until("every region has three voters", lambda: self.voters() == {frozenset({1, 4, 5})})

        # The lost stores return and are a majority of the old cluster, which knows store 1's address.
        self.command("store", "-c", "cluster.toml", "--id", 2, "--address", f"127.0.0.1:{free_ports(1)}", "--data-dir",
                     "store-2", code=REFUSED, says=['belongs to cluster "7"'])
        for store in (2, 3):
            self.background("store", "-c", old_config, "--id", store)
        put = [ORRERY, "kv", "put", "-c", old_config, "key000", "from the old cluster"]
        self.until("the old cluster takes a write", lambda: capture(put, 120).exit_code == OK)
        self.orrery("kv", "put", "key001", "new")
        self.settle()
        self.assertEqual(self.pairs(), PAIRS | {"key001": "new"})
        self.assertEqual(self.stores_up(), {1, 4, 5})


class OtherClusters(RecoverCase):
    def test_only_the_placement_driver_is_lost(self):
        cluster = self.cluster = self.define(4, services=["redis_address", "status_address", "tikv_address"])
        for store, table in cluster.tables.items():
            table["roles"] = ["pd" if store == 1 else "store"]
        del cluster.tables[1]["redis_address"], cluster.tables[1]["tikv_address"]
        cluster.write_config()
        cluster.found()
        self.load()
        self.assertEqual(cluster.redis(2, ["SET greeting hello"]), ["OK"])
        regions = [region["id"] for region in self.regions()]
        cluster.kill_all()

        plan = self.plan("--lost", 1, *self.survey(2, 3, 4))
        self.assertEqual((plan["loss_ranges"], plan["rebuilt_regions"]), ([], []))
        self.assertEqual([region["region"] for region in plan["kept_regions"]], regions)
        self.assertEqual((plan["pd"]["members"], plan["pd"]["source_store"]), ([2], None))
        self.command("recover", "show", "recovery.plan", says=["No range has lost writes", "No replica of it survives"])
        del cluster.tables[1]
        cluster.tables[2]["roles"] = ["store", "pd"]
        self.rename_cluster(plan)
        for store in (2, 3, 4):
            self.command("recover", "apply", "recovery.plan", f"store-{store}")
            self.command("inspect", f"store-{store}", "verify")
            cluster.start(store)
        cluster.await_serving(3)
        self.assertEqual(self.pairs(), PAIRS)
        self.assertEqual(cluster.redis(3, ["GET greeting", "SET greeting again"]), ["hello", "OK"])

    def test_a_survivor_that_never_registered_is_prepared_for_the_clusters_version(self):
        def format_of(store):
            return int.from_bytes((cluster.data(store) / "IDENT").read_bytes()[4:8], "little")

        cluster = self.found()
        self.load()
        self.settle()
        cluster.kill_all()
        shutil.rmtree(cluster.data(2))
        cluster.log(2).unlink()
        cluster.start(2, "--new")
        self.until("the empty store runs", lambda: "store 2 serves" in cluster.log(2).read_text())
        cluster.kill_all()
        self.assertLess(format_of(2), format_of(1))

        self.rename_cluster(self.plan("--lost", 3, *self.survey(1, 2)))
        for store in (1, 2):
            self.command("recover", "apply", "recovery.plan", f"store-{store}")
        self.assertEqual(format_of(2), format_of(1))
        for store in (1, 2):
            cluster.start(store)
        self.assertEqual(self.pairs(), PAIRS)

    def test_a_cluster_without_a_placement_driver(self):
        cluster = self.cluster = self.define(4, **WITHOUT_PD)
        for store in cluster.stores:
            cluster.start(store, "--new")
        self.orrery("ctl", "init")
        self.load()
        self.settle()
        cluster.kill_all()

        plan = self.plan("--lost", 3, "--lost", 4, *self.survey(1, 2))
        self.assertEqual((plan["loss_ranges"], plan["pd"]), ([{"start": None, "end": None, "empty": False}], None))
        self.rename_cluster(plan)
        for store in (1, 2):
            self.command("recover", "apply", "recovery.plan", f"store-{store}")
            cluster.start(store)
        self.assertEqual(self.pairs(), PAIRS)
        other = 3 - plan["rebuilt_regions"][0]["store"]
        self.orrery("ctl", "add", "--store", other, "--address", cluster.tables[other]["address"])
        self.orrery("kv", "put", "key001", "new")  # It needs both stores.
        self.assertEqual(self.pairs(), PAIRS | {"key001": "new"})


class Refusals(RecoverCase):
    def raft_state(self, store):
        return (self.folder / f"store-{store}" / "IDENT").read_bytes(), self.command("inspect", f"store-{store}", "regions")

    def refused(self, code, says, *words):
        self.command("recover", *words, code=code, says=[says])

    def test_bad_input_changes_nothing(self):
        cluster = self.found()
        self.load()
        self.refused(REFUSED, "in use", "inspect", "store-1")
        cluster.kill_all()
        self.refused(USAGE, "No such file", "inspect", "nowhere")
        self.refused(USAGE, "not a data directory", "inspect", ".")
        self.refused(REFUSED, "is not a survey", "inspect", "store-1", "--out", "cluster.toml")
        self.refused(STORAGE, "cannot write", "inspect", "store-1", "--out", "nowhere/survey")
        one, two, three = self.survey(1, 2, 3)
        before = self.raft_state(1)

        self.refused(REFUSED, "no survey of stores 2, 3", "plan", one)
        self.refused(REFUSED, "no survey of store 2:", "plan", one, "--lost", 3)
        self.refused(REFUSED, "nothing to recover", "plan", one, two, "--lost", 3)
        self.refused(USAGE, "store 2 has a survey", "plan", one, two, "--lost", "2,3")
        self.refused(USAGE, "two surveys of store 1", "plan", one, one, "--lost", "2,3")
        self.refused(USAGE, "not a store id", "plan", one, "--lost", "2,x")
        self.refused(USAGE, "not a survey file", "plan", "cluster.toml")
        self.assertFalse((self.folder / "recovery.plan").exists())

        plan = self.plan(one, "--lost", "2,3")
        self.assertEqual(self.plan(one, "--lost", "3,2"), plan)
        self.refused(REFUSED, "is not this plan", "plan", two, "--lost", "1,3")
        whole = (self.folder / "recovery.plan").read_bytes()
        for damaged in (whole[:-1], whole[:21], whole + b"\n", whole.replace(b"\n", b"\r\n"), whole[:99] + b"?" + whole[100:]):
            (self.folder / "damaged").write_bytes(damaged)
            self.refused(STORAGE, "checksum mismatch", "apply", "damaged", "store-1")
        self.refused(USAGE, "this is a survey", "apply", one, "store-1")
        self.refused(USAGE, "not a regular file", "apply", "store-1", "recovery.plan")
        self.refused(REFUSED, "made without this directory of store 2", "apply", "recovery.plan", "store-2")

        # Store 3 becomes another cluster.
        self.plan(three, "--lost", "1,2", "--out", "other.plan")
        self.command("recover", "apply", "other.plan", "store-3", says=["now belongs"])
        self.command("recover", "apply", "other.plan", "store-3", says=["already belongs"])
        self.refused(REFUSED, "but the plan recovers cluster 7", "apply", "recovery.plan", "store-3")
        self.refused(REFUSED, "but store 1 to cluster 7", "plan", one, *self.survey(3), "--lost", 2)
        self.assertEqual(self.raft_state(1), before)

        for store in (1, 2):
            cluster.start(store)
        self.orrery("kv", "put", "key001", "after the survey")
        self.refused(REFUSED, "in use", "apply", "recovery.plan", "store-1")
        cluster.kill_all()
        before = self.raft_state(1)
        self.refused(REFUSED, "the plan is outdated", "apply", "recovery.plan", "store-1")
        self.assertEqual(self.raft_state(1), before)

    def test_an_interrupted_apply_is_repeated(self):
        cluster = self.found()
        self.load()
        self.settle()
        cluster.kill_all()
        plan = self.plan("--lost", "2,3", *self.survey(1))
        self.plan("--lost", "2,3,4", "store-1.survey", "--out", "other.plan")
        # This file is written late, and cannot be while a directory has its name.
        obstacle = self.folder / "store-1" / "CLUSTER.tmp"
        obstacle.unlink(missing_ok=True)
        obstacle.mkdir()
        self.refused(STORAGE, "CLUSTER", "apply", "recovery.plan", "store-1")
        obstacle.rmdir()

        unfinished = f"run it again with the plan for cluster {plan['new_cluster_id']}"
        self.command("store", "-c", "cluster.toml", "--id", 1, code=REFUSED, says=[unfinished])
        self.rename_cluster(plan)
        self.command("store", "-c", "cluster.toml", "--id", 1, "--new", code=REFUSED, says=[unfinished])
        self.refused(REFUSED, unfinished, "inspect", "store-1")
        self.refused(REFUSED, unfinished, "apply", "other.plan", "store-1")
        self.command("recover", "apply", "recovery.plan", "store-1", says=["now belongs"])
        self.command("inspect", "store-1", "verify")
        cluster.start(1)
        self.assertEqual(self.pairs(), PAIRS)


if __name__ == "__main__":
    main(overlap=True)
