"""ci/issues over a series of nights, with a local repository and a stand-in for `gh`."""
import json
import pathlib
import re
import tempfile
import unittest

from stand_ins import Project

GH = """
state = folder / "issues.json"
issues = json.loads(state.read_text()) if state.exists() else []
options = dict(zip(words, words[1:]))
body = pathlib.Path(options["--body-file"]).read_text() if "--body-file" in options else ""
assert len(body) <= 65536 and len(options.get("--title", "")) <= 256
if words[0] == "label":
    (folder / words[2]).touch()
elif words[0] == "api":
    query = dict(pair.split("=") for pair in words[1].removeprefix("repos/{owner}/{repo}/issues?").split("&"))
    listed = [one for one in reversed(issues) if {"name": query["labels"]} in one["labels"]
              and query.get("state", "open") in ("all", one["state"])]
    for one in listed if "--paginate" in words else listed[:int(query["per_page"])]:
        print(json.dumps(one))
elif words[1] == "create":
    assert (folder / options["--label"]).exists()
    issues.append({"number": len(issues) + 1, "state": "open", "title": options["--title"], "body": body, "comments": [],
                   "labels": [{"name": options["--label"]}]})
else:
    issue = issues[int(words[2]) - 1]
    if words[1] == "comment":
        issue["comments"].append(body)
    elif words[1] == "reopen":
        issue["state"] = "open"
    elif "--add-label" in options:
        assert (folder / options["--add-label"]).exists()
        issue["labels"].append({"name": options["--add-label"]})
    else:
        issue["labels"].remove({"name": options["--remove-label"]})
state.write_text(json.dumps(issues))
"""


def failure(number, state="open", **fields):
    seen = {"run": "7", "label": "2026-01-01 abc", "commit": "abc"}
    return {"id": f"{number:08x}", "signature": "safety/lost-write", "exit_code": 10, "state": state, "known": "",
            "evidence": "The evidence.", "first_seen": seen, "last_seen": seen, "story": "The story.", **fields}


class Issues(unittest.TestCase):
    def setUp(self):
        self.project = Project(pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())), {})
        self.project.stand_in("gh", GH)
        self.state = self.project.programs / "issues.json"

    def night(self, *failures, system="debian12", version=1, refusal=None):
        """The issues afterwards."""
        self.project.commit({f"{system}/failures.json": json.dumps({"version": version, "failures": failures})})
        self.project.git("push", "-q", "origin", "HEAD:refs/heads/campaign-history")
        done = self.project.run("issues")
        self.assertEqual(done.exit_code, int(refusal is not None), done.output + done.errors)
        self.assertIn(refusal or "", done.output)
        return json.loads(self.state.read_text())

    def close_first(self):
        first, *others = json.loads(self.state.read_text())
        closed = {"state": "closed", "closed_at": "2026-01-01T02:00:00Z", "title": "A better title"}
        self.state.write_text(json.dumps([first | closed, *others]))

    def test_an_issue_follows_its_failure(self):
        (issue,) = self.night(failure(1), failure(2, known="An excuse."), failure(3, "gone"))
        self.assertRegex(issue["body"], r"ci/replay 00000001\n(?s:.*)The story")
        self.assertEqual(self.night(failure(1), system="debian13"), [issue])
        self.assertEqual(self.night(failure(1, "gone")), [issue])  # The other system still has it.
        self.assertEqual(self.night(failure(1, "quiet"), system="debian13"), [issue])
        (issue,) = self.night(failure(1, "gone"), system="debian13")
        self.assertEqual((issue["state"], [text.split("\n")[0] for text in issue["comments"]]),
                         ("open", ["This failure is gone."]))
        self.assertEqual(self.night(failure(1, "gone")), [issue])
        self.close_first()
        self.assertEqual(self.night(failure(1, known="An excuse."))[0]["state"], "closed")
        (issue,) = self.night(failure(1))
        self.assertEqual((issue["state"], len(issue["comments"]), issue["labels"]), ("open", 2, [{"name": "campaign"}]))
        self.assertEqual(self.night(failure(1)), [issue])

    def test_a_closed_issue_is_reopened_only_by_a_later_night(self):
        self.night(failure(1))
        self.close_first()
        self.assertEqual(self.night(failure(1))[0]["state"], "closed")
        self.assertEqual(self.night(failure(1, last_seen={"run": "8", "label": "2026-01-02 abd"}))[0]["state"], "open")

    def test_an_issue_is_found_on_any_page_and_a_pull_request_is_none(self):
        (issue,) = self.night(failure(1))
        others = [issue | {"body": None}] * 150 + [issue | {"body": "<!-- failure 00000002 -->", "pull_request": {}}]
        self.state.write_text(json.dumps([issue, *others]))
        (new,) = self.night(failure(1), failure(2))[1 + len(others):]
        self.assertIn("00000002", new["title"])

    def test_five_are_opened_each_night_and_the_others_later(self):
        self.assertEqual(len(self.night(*map(failure, range(7)))), 5)
        self.assertEqual(len(self.night(*(failure(number, "quiet") for number in range(7)))), 7)
        self.assertEqual(len(self.night(failure(8), version=2, refusal="has version 2")), 7)
        self.assertEqual(len(self.night(failure(8, id="`x`"), refusal="is damaged")), 7)

    def test_text_of_programs_stays_text(self):
        text = "@somebody #1 <img src=x>\n```\n@somebody\r`````\r@somebody\n<!-- failure 00000002 -->\x1b[2J\ud800 $(touch x)"
        (issue,) = self.night(failure(1, signature=text, evidence=text + "`" * 100_000, story=text * 5000))
        self.assertNotRegex(issue["title"], r"[@#<`\n]")
        self.assertNotRegex(issue["body"], "[\r\x1b]")
        parts = re.split(r"`{3,}", issue["body"])
        self.assertEqual(["@somebody" in part for part in parts], [False, True, False, False, False, True, False])
        self.assertEqual(len(self.night(failure(1), failure(2))), 2)


if __name__ == "__main__":
    unittest.main()
