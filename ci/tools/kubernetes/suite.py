"""Builds the image and runs the steps, inside the namespaces: run.py kubernetes.suite STEP,... [stop]"""

import platform
import shutil
import sys
import time

from common import Failure, choose, must, run_main, say, section, stage, table
from kubernetes import cluster, image, layout
from kubernetes.campaign_step import campaign
from kubernetes.data_steps import earlier, empty, install, recovery, reinstall, restore, typo
from kubernetes.load import Tally
from kubernetes.option_steps import insecure, issuer
from kubernetes.release import Release
from kubernetes.running_steps import certificates, disruption, dns, mistake, scale, shards, update, volume
from score import Score

STEPS = (install, update, mistake, disruption, dns, scale, shards, volume, certificates, reinstall, restore, recovery, empty,
         typo, earlier, issuer, insecure, campaign)
COLUMNS = ("step", "result", "time", "Redis writes", "retried", "failed", "longest pause", "bank transactions")


def load_image() -> None:
    """Does nothing if the node has the image of this package already."""
    stamp, archive = layout.WORK / "image.stamp", layout.WORK / "orrery.tar"
    made = str(layout.PACKAGE.stat().st_mtime_ns)
    if stamp.exists() and stamp.read_text() == made:
        return
    with stage("building the container file"):
        image.build_image(layout.PACKAGE, archive, layout.IMAGE, layout.WORK / "buildah", layout.BASE,
                          platform.freedesktop_os_release()["VERSION_ID"])
        must(["ctr", "--namespace=k8s.io", "images", "import", archive], "importing the image")
        archive.unlink()
        shutil.rmtree(layout.UNPACKED, ignore_errors=True)
        must(["dpkg-deb", "--extract", layout.PACKAGE, layout.UNPACKED], "unpacking the package")
        stamp.write_text(made)


def figures(tally: Tally) -> list[object]:
    if not tally.writes:
        return ["-"] * 5
    return [tally.writes, tally.retried, tally.failed, f"{tally.longest_pause:.1f} s", tally.transactions]


def main() -> int:
    steps, stop_at_failure = choose(STEPS, lambda step: step.__name__, sys.argv[1], "step"), sys.argv[2:] == ["stop"]
    load_image()
    # Kubernetes' strictest policy for pods must admit everything.
    cluster.kubectl("label", "--overwrite", "namespace/default", "pod-security.kubernetes.io/enforce=restricted")
    release, score, rows = Release(), Score(may_skip=False), []
    for step in steps:
        section(f"{step.__name__}: {step.__doc__}")
        began, release.tally, complaint = time.monotonic(), Tally(), ""
        try:
            step(release)
        except (Failure, OSError) as failure:
            complaint, release.is_installed = f"{step.__name__}: {failure}", False
            say(f"FAILED {complaint}")
            cluster.describe()
        score.add(not complaint, complaint)
        rows.append([step.__name__, "FAILED" if complaint else "passed", f"{time.monotonic() - began:.0f} s",
                     *figures(release.tally)])
        if complaint and stop_at_failure:
            break
    if len(steps) == len(STEPS) and not score.failures and release.page.not_run:
        score.add(False, f"no step runs these blocks of the manual: {sorted(release.page.not_run)}")
    say("\n" + table(COLUMNS, rows))
    return score.finish()


if __name__ == "__main__":
    run_main("ci/kubernetes", main)
