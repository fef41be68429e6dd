"""The step that runs deploy/campaign/cronjob.yaml."""

from kubernetes import cluster, layout
from kubernetes.cluster import eventually, expect, has_condition, kubectl
from kubernetes.release import Release

HEADING = "Campaigns of the simulator"
CRONJOB = "cronjob/orrery-campaign"
SMALL = "--scenarios quiet --seeds 4 --jobs 1"


def exit_codes(job: str) -> list[int]:
    """Waits for the job's end. The merging pod comes last."""
    eventually(f"the end of job {job}", lambda: any(
        has_condition(found, end) for found in cluster.objects("jobs", f"--field-selector=metadata.name={job}")
        for end in ("Complete", "Failed")))
    pods = cluster.pods(f"job-name={job}")
    return [pods[name]["status"]["containerStatuses"][0]["state"]["terminated"]["exitCode"] for name in sorted(pods)]


def run_again(job: str, *variables: str) -> list[int]:
    kubectl("set", "env", CRONJOB, *variables)
    kubectl("create", "job", job, f"--from={CRONJOB}")
    return exit_codes(job)


def campaign(release: Release) -> None:
    """The CronJob's shards merge into a history that the next run continues. Without shards, a run is undecided."""
    release.start_over()
    release.page.run(HEADING, 0)
    kubectl("patch", CRONJOB, "--patch", '{"spec": {"suspend": true}}')  # Its hour may come during the test.
    kubectl("set", "resources", CRONJOB, "--requests=cpu=10m,memory=64Mi")
    kubectl("set", "env", CRONJOB, f"FLAGS={SMALL}")
    release.page.run(HEADING, 1)
    expect((codes := exit_codes("first")) == [0] * 5, f"the pods of the first run have ended with {codes}")
    report = release.page.run(HEADING, 2)
    expect("verdict: ok" in report, f"the report does not begin with its verdict: {report[:200]}")
    expect((codes := run_again("second", "NEW_HISTORY=")) == [0] * 5, f"the pods of the second run have ended with {codes}")
    history = layout.VOLUMES / cluster.volume_of("orrery-campaign") / "history"
    runs = sorted(path.name.partition("-")[0] for path in history.glob("runs/*.json"))
    expect(runs == ["first", "second"] and (history / "index.html").exists(), f"the history has the runs {runs}")
    codes = run_again("third", "FLAGS=--scenarios nonesuch", "WAIT_MINUTES=0.05")
    expect(codes == [1, 1, 1, 1, 15], f"after shards that fail at once, the pods have ended with {codes}")
