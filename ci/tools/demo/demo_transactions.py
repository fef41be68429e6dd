"""A part of ci/demo: transactions on the real cluster while a store and the placement driver's leader are killed.

Money moves between accounts, and packages are imported, each with its entries in an index of who needs what, in one
transaction. In the end the total is what it was, and index and data agree for every package.
"""

import json
import os
import re
import signal
import subprocess
import time

from common import Failure, heading, must, say, start, stop

ACCOUNTS = 1000
ASKED = "python3"
PATIENCE = 300


def busiest(cluster, but=()):
    """Of the stores that `orrery dev` restarts, the one that leads most regions."""
    rows = [row for row in cluster.ctl("store", "list") if row["store"] in cluster.stores and row["store"] not in but]
    if not rows:
        raise Failure("the placement driver lists no store, although `orrery dev` announced the cluster")
    return max(rows, key=lambda row: row["leaders"])["store"]


def kill(cluster, store, what):
    """With SIGKILL, and sees it come back."""
    seen = len(cluster.lines)
    os.kill(cluster.pid(store), signal.SIGKILL)
    cluster.wait_line(rf"^store {store} started again", 30, f"store {store} was not restarted", after=seen)
    say(f"kill -9 of store {store} ({what}); it has restarted")


class Run:
    """`orrery workload run` in the background."""

    def __init__(self, cluster, name, clients, seconds, *more):
        self.name = name
        self.process = start([cluster.orrery, "workload", "run", name, "--config", cluster.config, "--clients", clients,
                              "--seconds", seconds, "--timeout", 90, "-o", "json", *more], stdout=subprocess.PIPE, text=True)

    def finish(self):
        """What it says of its law."""
        try:
            output = self.process.communicate(timeout=PATIENCE)[0].strip()
        except subprocess.TimeoutExpired:
            stop(self.process)
            raise Failure(f"workload {self.name} did not end within {PATIENCE} s") from None
        stop(self.process)
        if self.process.returncode != 0:
            raise Failure(f"orrery workload run {self.name}: exit {self.process.returncode}: {output}")
        return json.loads(output)


def who_needs(cluster, package, prefix):
    """Some of those, as the index has them: a person would ask in the same shell."""
    questions = cluster.folder / "questions.txt"
    questions.write_text(f"begin\nscan {prefix}index/needed/{package} 5\nrollback\n")
    with questions.open() as typed:
        answer = must([cluster.orrery, "kv", "shell", "--config", cluster.config, "--timeout", 60], "orrery kv shell",
                      timeout=PATIENCE, stdin=typed)
    return re.findall(r" by (\S+)\t", answer)


def run_under_kills(cluster, packages, clients, seconds):
    """The reports of both workloads. Where a slow machine lets them end before the second kill, they run again, longer."""
    for span in (seconds, 3 * seconds, 9 * seconds):
        began = time.monotonic()
        runs = [Run(cluster, "bank", clients, span, "--keys", ACCOUNTS),
                Run(cluster, "index", clients, span, "--records", packages)]
        time.sleep(span / 4)
        driver = cluster.ctl("member", "list")["leader_store"]
        kill(cluster, busiest(cluster, but=(driver,)), "the leader of many regions")
        in_time = time.monotonic() - began < span
        kill(cluster, driver, "the placement driver's leader")
        reports = [run.finish() for run in runs]
        if in_time and all(report["acknowledged"] for report in reports):
            return reports
        say(f"{span} s were too short on this machine to show transactions around both kills")
    raise Failure("the workloads did not get to run transactions while the stores were killed")


def run_transactions(cluster, packages, clients, seconds):
    heading(f"transactions: transfers between {ACCOUNTS} accounts, and an import with an index of dependencies")
    bank, index = run_under_kills(cluster, packages, clients, seconds)
    say(f"{bank['acknowledged']} transfers and audits: the total balance never changed")
    say(f"{index['acknowledged']} imports and look-ups: {index['words']}")
    say(f"packages that depend on {ASKED}, by the index: {', '.join(who_needs(cluster, ASKED, index['keys_under']))}, ...")
