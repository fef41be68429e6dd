"""The branch that keeps the campaigns' histories, one folder for each system. Nothing here changes the checkout."""

import os
import pathlib
import tempfile

from common import Failure, capture, fresh_folder, must

REMOTE, BRANCH = "origin", "campaign-history"
TRACKING = f"refs/remotes/{REMOTE}/{BRANCH}"
NO_SUCH_REFERENCE = 2  # The exit code of git ls-remote. A remote that cannot be reached gives another.
AUTHOR = ("-c", "user.name=Orrery's campaigns", "-c", "user.email=campaigns@orrery.invalid", "-c", "commit.gpgsign=false")


def git_in(folder: pathlib.Path, *commands: list[str]) -> str:
    """Runs commands with `folder` as the working tree, and an index of their own. Returns the output of the last."""
    repository = must(["git", "rev-parse", "--absolute-git-dir"], "git rev-parse").strip()
    with tempfile.TemporaryDirectory(prefix="orrery_branch_") as scratch:
        environment = os.environ | {"GIT_DIR": repository, "GIT_WORK_TREE": str(folder), "GIT_INDEX_FILE": f"{scratch}/index"}
        outputs = [must(["git", "-c", "core.autocrlf=false", *words], f"git {words[0]}", cwd=folder, env=environment)
                   for words in commands]
    return str(outputs[-1]).strip()


def fetch(folder: pathlib.Path) -> str | None:
    """Replaces `folder` by the branch's files. Returns its commit, or None, with an empty folder, if there is no such branch."""
    listed = capture(["git", "ls-remote", "--exit-code", REMOTE, f"refs/heads/{BRANCH}"])
    if listed.exit_code == NO_SUCH_REFERENCE:
        fresh_folder(folder)
        return None
    if listed.exit_code != 0:
        raise Failure(f"cannot ask {REMOTE} for the branch {BRANCH}: {(listed.errors.splitlines() or ['no answer'])[0]}")
    must(["git", "fetch", "-q", "--no-tags", "--no-write-fetch-head", REMOTE, f"+refs/heads/{BRANCH}:{TRACKING}"], "git fetch")
    return git_in(fresh_folder(folder), ["read-tree", TRACKING], ["checkout-index", "--all"], ["rev-parse", TRACKING])


def push(folder: pathlib.Path, parent: str | None, message: str) -> bool:
    """Makes `folder` the commit after `parent`, and returns whether it differs. Fails if the branch has moved since."""
    tree = git_in(folder, ["add", "--all", "--force"], ["write-tree"])
    if parent and tree == must(["git", "rev-parse", f"{parent}^{{tree}}"], "git rev-parse").strip():
        return False
    commit = must(["git", *AUTHOR, "commit-tree", tree, *(["-p", parent] if parent else []), "-m", message], "git commit-tree")
    must(["git", "push", "-q", REMOTE, f"{commit.strip()}:refs/heads/{BRANCH}"],
         f"the branch {BRANCH} is unchanged, so merge again; pushing it")
    return True
