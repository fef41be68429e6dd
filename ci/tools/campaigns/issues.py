"""ci/issues: keeps one issue on GitHub for each failure in the branch campaign-history. It needs `gh`, logged in.

It opens an issue for each failure that has none and is neither known nor gone, at most five each time. It comments when a
failure is gone, and reopens the issue when the failure is back. People close issues. Running it again changes nothing.
"""

import argparse
import json
import re
import tempfile
from typing import Any

from campaigns import branch, markdown
from campaigns.failures import Entry, histories_in, read_failures
from common import BUILD, Failure, must, run_main, say

NEW_ISSUES_MAX = 5
# Only those who may triage can set a label, so nobody else can make an issue stand for a failure.
LABEL, GONE_LABEL = "campaign", "campaign: gone"
LABELS = {LABEL: "A failure that a campaign found", GONE_LABEL: "Campaigns no longer find this failure"}
MARK = re.compile(r"\A<!-- failure (\w+) -->")
URGENCY = {"open": 0, "quiet": 1, "gone": 2}
GH_SECONDS = 120


def gh(*words: object, body: str | None = None) -> str:
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", prefix="orrery_issue_") as file:
        file.write(body or "")
        file.flush()
        return str(must(["gh", *words, *(["--body-file", file.name] if body else [])], f"gh {words[0]} {words[1]}", GH_SECONDS))


def all_failures() -> dict[str, Entry]:
    """Of a failure that several systems have, the entry with the worst state, with the key `system`."""
    folder = BUILD / "campaign" / "issues"
    if branch.fetch(folder) is None:
        raise Failure(f"{branch.REMOTE} has no branch {branch.BRANCH}: `ci/campaign merge --push --new-history` makes it")
    entries = [entry | {"system": history.name} for history in sorted(histories_in(folder))
               for entry in read_failures(history).values()]
    worst: dict[str, Entry] = {}
    for entry in sorted(entries, key=lambda entry: (URGENCY[entry["state"]], entry["exit_code"])):
        worst.setdefault(entry["id"], entry)
    return worst


def existing_issues() -> dict[str, Any]:
    """By the id of their failure, which their text begins with, so that people may change the title.

    `gh issue list --label` would ask the search index, which can lack a new issue."""
    path = f"repos/{{owner}}/{{repo}}/issues?labels={LABEL}&state=all&per_page=100"
    lines = gh("api", path, "--paginate", "--jq", ".[] | @json")
    listed = (json.loads(line) for line in lines.split("\n") if line)
    return {mark[1]: issue for issue in listed if "pull_request" not in issue and (mark := MARK.match(issue["body"] or ""))}


def facts(entry: Entry) -> str:
    seen = [f"{when} seen: {entry[f'{when}_seen']['label']}, run {entry[f'{when}_seen']['run']}" for when in ("first", "last")]
    return str(markdown.block("\n".join([f"signature: {entry['signature']}", f"system: {entry['system']}", *seen,
                                         entry["evidence"]])))


def description(entry: Entry) -> str:
    story = f"\n{markdown.block(entry['story'])}" if entry["story"] else ""
    return (f"{facts(entry)}\nThis replays it on the build that recorded it. Add `--debug` to stop in gdb at the violation.\n\n"
            f"```sh\nci/replay {entry['id']}\n```\n{story}\nName `{entry['id']}` in the message of the commit that fixes it.\n")


def was_seen_after_closing(issue: Any, entry: Entry) -> bool:
    """By the date, because a night that ends after the issue was closed may have begun before the fix."""
    return bool(issue["state"] == "closed" and entry["last_seen"]["label"][:10] > issue["closed_at"][:10])


def update(issue: Any, entry: Entry) -> None:
    """The label or the state changes last, so that the next run repeats an update that was interrupted."""
    number, said_gone = issue["number"], any(label["name"] == GONE_LABEL for label in issue["labels"])
    if entry["state"] == "gone" and not said_gone:
        gh("issue", "comment", number, body=f"This failure is gone.\n\n{facts(entry)}")
        gh("issue", "edit", number, "--add-label", GONE_LABEL)
        say(f"{entry['id']} is gone: issue {number}")
    elif entry["state"] == "open" and not entry["known"] and (said_gone or was_seen_after_closing(issue, entry)):
        gh("issue", "comment", number, body=f"This failure has occurred again.\n\n{description(entry)}")
        if issue["state"] == "closed":
            gh("issue", "reopen", number)
        if said_gone:
            gh("issue", "edit", number, "--remove-label", GONE_LABEL)
        say(f"{entry['id']} is back: issue {number}")


def main() -> int:
    argparse.ArgumentParser(prog="ci/issues", description=__doc__, formatter_class=argparse.RawTextHelpFormatter).parse_args()
    failures, issues = all_failures(), existing_issues()
    # A quiet failure has no issue if it had to wait for one. It is not gone, so it still gets one.
    new = [entry for name, entry in failures.items() if name not in issues and entry["state"] != "gone" and not entry["known"]]
    if new:
        for label, meaning in LABELS.items():
            gh("label", "create", label, "--description", meaning, "--force")
    for entry in new[:NEW_ISSUES_MAX]:
        title = f"Campaign failure {entry['id']}: {markdown.words(entry['signature'], 120)}"
        made = gh("issue", "create", "--title", title, "--label", LABEL,
                  body=f"<!-- failure {entry['id']} -->\n{description(entry)}")
        say(f"{entry['id']} is new: {made.strip()}")
    for name, entry in failures.items():
        if name in issues:
            update(issues[name], entry)
    say(f"issues opened: {len(new[:NEW_ISSUES_MAX])}; failures that wait for one: {len(new[NEW_ISSUES_MAX:])}")
    return 0


if __name__ == "__main__":
    run_main("ci/issues", main)
