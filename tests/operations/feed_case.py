"""What the tests of change feeds and stored changes share."""

import json
import subprocess

from backup_case import BackupCase
from cluster_case import ORRERY
from common import start, stop


class FeedCase(BackupCase):
    def background(self, name, *command, **options):
        """Its output and its errors go to files of that name."""
        with open(self.folder / name, "a") as output, open(self.folder / f"{name}.errors", "a") as errors:
            process = start(command, stdout=output, stderr=errors, **options)
        self.addCleanup(stop, process)
        return process

    def lines(self, name):
        return (self.folder / name).read_text().split("\n")[:-1]

    def transact(self, cluster, *lines, words=()):
        done = subprocess.run([ORRERY, "kv", "shell", "-c", cluster.config, "--timeout", "120", *words], text=True,
                              input="\n".join(["begin", *lines, "commit", ""]), capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)

    def watch(self, cluster, *words):
        return [json.loads(line) for line in cluster.run("watch", "--until", "now", *words).splitlines()]

    def now(self, cluster):
        """The cursor of this moment."""
        return self.watch(cluster, "--snapshot", "--prefix", "nothing")[-1]["cursor"]

    def follow(self, cluster, *words):
        follower = self.background("moments", ORRERY, "backup", "follow", self.location, "--interval", 0.2, "-o", "json",
                                   "-c", cluster.config, *words)
        self.await_stored(cluster)
        return follower

    def await_stored(self, cluster):
        """Returns this moment once it is restorable."""
        def reaches(timestamp):
            self.until("the changes are stored",
                       lambda: any(json.loads(line)["timestamp"] >= timestamp for line in self.lines("moments")))

        reaches(int(self.now(cluster).split(":")[1]) + (2 << 18))  # A first backup has ended by then.
        moment = int(self.now(cluster).split(":")[1])
        reaches(moment)
        return moment

    def restored(self, cluster, moment, name, *words):
        cluster.run("restore", self.location, "--to", moment, "--keyspace", "DEFAULT", "--as", name, *words)
        return cluster.run("kv", "scan", "--txn", "--keyspace", name)
