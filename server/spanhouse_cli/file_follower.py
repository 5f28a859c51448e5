"""The files that `send-logs --follow` reads, which come and go if they are given as patterns."""

import glob
import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from spanhouse_cli.followed_file import FollowedFile
from spanhouse_cli.line_forwarder import LineForwarder
from spanhouse_cli.line_positions import PositionStore
from spanhouse_cli.line_sender import LineSender, report

COMPRESSED_SUFFIXES = (".gz", ".zst", ".bz2", ".xz", ".zip", ".lz4")


class FileFollower:
    """Forwards the lines of the files with some names or patterns. An unreadable file does not stop the others."""

    has_ended = False

    def __init__(
        self, names: Sequence[Path], sender: LineSender, store: PositionStore | None, *, skips_existing: bool
    ) -> None:
        self._names = names
        self._sender = sender
        self._store = store
        self._files: dict[Path, FollowedFile] = {}
        self._forwarders: dict[Path, LineForwarder] = {}
        self._problems: dict[Path, str] = {}
        self._update_files(skips_existing=skips_existing)
        # Save where --skip-existing began, even if an outage keeps a file from being read.
        for path, file in self._files.items():
            with suppress(OSError):  # the first read reports it
                file.open()
            self._forwarders[path].save()

    def forward(self, *, is_last_round: bool) -> int:
        """Read each file once, and return the number of bytes read. Raises CommandError."""
        self._update_files(skips_existing=False)
        size = 0
        for path, forwarder in self._forwarders.items():
            with self._reporting_problem(path):
                size += forwarder.forward(is_last_round=is_last_round)
        return size

    def _update_files(self, *, skips_existing: bool) -> None:
        paths = [path.absolute() for path in expand_patterns(self._names)]
        for path in paths:
            if path not in self._files:
                if path not in self._problems and os.path.islink(path) and not os.access(path, os.F_OK):  # noqa: PTH114
                    report(f"{path} is a link to a missing or inaccessible file. Waiting for it.")
                with self._reporting_problem(path):
                    peers = self._files.values()
                    file = FollowedFile(path, skips_existing=skips_existing, store=self._store, peers=peers)
                    self._files[path] = file
                    self._forwarders[path] = LineForwarder(file, self._sender, self._store)
        for path in self._files.keys() - set(paths):
            with suppress(OSError):  # the next read reports it
                self._files[path].release_if_deleted()
            if self._files[path].position.is_obsolete:
                del self._files[path], self._forwarders[path]
                self._problems.pop(path, None)
                if self._store:
                    self._store.remove(path)

    @contextmanager
    def _reporting_problem(self, path: Path) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            problem = error.strerror or str(error)
            if self._problems.get(path) != problem:
                report(f"Cannot read {path}: {problem}. Retrying.")
            self._problems[path] = problem
        else:
            if self._problems.pop(path, None):
                report(f"Following {path} again.")


def expand_patterns(names: Sequence[Path]) -> list[Path]:
    """Replace each pattern by the uncompressed files that match it. The name of an existing file is no pattern."""
    paths = []
    for name in names:
        if os.path.lexists(name) or glob.escape(str(name)) == str(name):
            paths.append(name)
        else:
            # Unlike pathlib, these leave out hidden files as a shell does, and raise no PermissionError.
            matches = filter(_is_file_or_broken_link, glob.glob(str(name), recursive=True))  # noqa: PTH207
            paths += [Path(match) for match in sorted(matches) if not match.endswith(COMPRESSED_SUFFIXES)]
    return list(dict.fromkeys(paths))


def _is_file_or_broken_link(match: str) -> bool:
    return os.path.isfile(match) or not os.access(match, os.F_OK)  # noqa: PTH113
