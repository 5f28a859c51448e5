"""What git knows about the recent changes of a checkout."""

import subprocess

from tests.schedule.rotation import ARC_HOURS


class HistoryError(Exception):
    pass


def read_commit_time(root):
    return int(_run_git(root, "log", "--no-show-signature", "-1", "--format=%ct"))


def read_changed_paths(root, since=None):
    """Return uncommitted files, and then those of recent commits, the newest first.

    Commits are recent if they follow the commit `since`, or without it, if they are from the last ARC_HOURS of work.
    """
    oldest_time = read_commit_time(root) - ARC_HOURS * 3600
    commits = f"{since}..HEAD" if since else f"--max-age={oldest_time}"
    names = ["--name-only", "--no-renames", "-z"]

    output = _run_git(root, "diff", *names, "HEAD", "--")
    output += _run_git(root, "ls-files", "--others", "--exclude-standard", "-z")
    # A merge counts with all changes of its branch, however old they are.
    output += _run_git(root, "log", *names, "--no-show-signature", "--format=", "--first-parent", "-m", commits, "--")
    return [path for path in dict.fromkeys(output.split("\0")) if path]


def _run_git(root, *arguments):
    try:
        process = subprocess.run(["git", "-C", root, *arguments], capture_output=True, text=True)
    except FileNotFoundError:
        raise HistoryError("git is not installed") from None
    if process.returncode:
        raise HistoryError(process.stderr.strip())
    return process.stdout
