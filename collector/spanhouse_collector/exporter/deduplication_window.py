"""Record of inserted WAL segments, which keeps a segment from being stored twice in ClickHouse.

ClickHouse ignores data that is inserted again, but only if the first insert is among the last 10,000 parts of a table
(`non_replicated_deduplication_window`). A segment makes up to 31 parts, so ClickHouse recognizes at least the last 320
segments. If a failed insert may have stored a part of a segment, and more segments than these were stored since, the
collector must check what is stored before it retries.
"""

import logging
import os
import time
from collections import deque
from collections.abc import Callable
from pathlib import Path

from spanhouse_runtime.durable_files import sync_directory, sync_file

from spanhouse_collector.write_ahead_log import Segment

logger = logging.getLogger(__name__)

MAX_SEGMENTS = 320
# Half of the window is left for other collectors that insert into the same server.
MAX_SAFE_SEGMENTS = MAX_SEGMENTS // 2
_REWRITE_INTERVAL = 64  # stored segments


class DeduplicationWindow:
    """Records which WAL segments were inserted into ClickHouse, or may have been.

    A file keeps the records for the next start. The file has a line for each event: `?NAME` for the first attempt to
    insert a segment, `NAME` once it is stored, `-NAME` if it will not be stored under this name. Methods run in the
    exporter's thread. before_removal: function that is called before the file of a stored segment is deleted.
    """

    def __init__(self, directory: Path, before_removal: Callable[[], None] | None = None) -> None:
        self._before_removal = before_removal
        self._path = directory / "stored"
        self._overtaking_path = directory / "ahead"
        self._stored_tokens: deque[str] = deque(maxlen=MAX_SEGMENTS)
        self._stored_count = 0
        self._attempts: dict[str, int] = {}  # token to the number of segments that were stored before
        self._attempt_times: dict[str, float] = {}  # of the attempts that this process began
        self._file: int | None = None
        self._removed_count = 0
        self._has_warned = False

    def open(self) -> None:
        """Read the events that an earlier process recorded. Raises OSError."""
        self._path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        if self._path.exists():
            for event in self._path.read_text("ascii", "replace").split():
                self._apply(event)
        self._rewrite_file()

    def has_record(self, segment: Segment) -> bool:
        """Return whether an insert of a segment was attempted."""
        return segment.token in self._attempts or segment.token in self._stored_tokens

    def seconds_since_attempt(self, segment: Segment) -> float:
        """Return the time since the first insert of a segment began, or its age if an earlier process began it."""
        if segment.token in self._attempt_times:
            return time.monotonic() - self._attempt_times[segment.token]
        return segment.age if self.has_record(segment) else 0.0

    @property
    def overtaking_token(self) -> str | None:
        """The name of the last WAL segment that was inserted before older ones, perhaps by an earlier process."""
        try:
            return self._overtaking_path.read_text("ascii", "replace") or None
        except FileNotFoundError:
            return None
        except OSError as error:
            self._warn(error)
            return None

    def record_overtaking(self, segment: Segment) -> bool:
        """Record on disk that a WAL segment is inserted before older ones, and return whether this succeeded.

        After a crash this segment has to be inserted first, while ClickHouse still recognizes it.
        """
        try:
            is_new = not self._overtaking_path.exists()
            file = os.open(self._overtaking_path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
            try:
                os.write(file, segment.token.encode())
                sync_file(file)
            finally:
                os.close(file)
            if is_new:
                sync_directory(self._overtaking_path.parent)
        except OSError as error:
            self._warn(error)
            return False
        return True

    def record_attempt(self, segment: Segment) -> int:
        """Record that a WAL segment is about to be inserted.

        Return how many segments were stored since its first attempt, up to `MAX_SEGMENTS`. If the segment was stored,
        but its file reappeared after a power failure, the count starts when it was stored.
        """
        token = segment.token
        if token not in self._attempts and token in self._stored_tokens:
            return len(self._stored_tokens) - 1 - self._stored_tokens.index(token)
        if token not in self._attempts:
            self._record(f"?{token}")
            self._attempt_times[token] = time.monotonic()
        return min(self._stored_count - self._attempts[token], MAX_SEGMENTS)

    def sync(self) -> None:
        """Sync the events to disk after a failed insert, because many segments may be stored before the retry."""
        try:
            if self._file is not None:
                sync_file(self._file)
        except OSError as error:
            self._warn(error)

    def discard(self, segment: Segment) -> None:
        """Forget the insert attempts of a WAL segment that will not be inserted under this name again."""
        if segment.token in self._attempts:
            self._record(f"-{segment.token}")

    def remove_stored(self, segment: Segment) -> None:
        """Record that a WAL segment is stored in ClickHouse, and delete its file.

        Raises OSError if the file remains. The deletion is synced to disk, because ClickHouse does not sync its
        deduplication log. If the file reappeared after a power failure, its data could be stored twice.
        """
        if not self._stored_tokens or self._stored_tokens[-1] != segment.token:
            self._record(segment.token)
        if self._before_removal:
            self._before_removal()
        segment.path.unlink(missing_ok=True)
        try:
            sync_directory(segment.path.parent)
        except OSError as error:  # a retry would find no file
            self._warn(error)
        self._removed_count += 1
        if self._removed_count >= _REWRITE_INTERVAL:
            self._removed_count = 0
            self._rewrite_file()

    def close(self) -> None:
        if self._file is not None:
            os.close(self._file)
            self._file = None

    def _record(self, event: str) -> None:
        self._apply(event)
        self._attempt_times.pop(event.removeprefix("-"), None)
        try:
            if self._file is not None:
                os.write(self._file, f"{event}\n".encode())
        except OSError as error:
            self._warn(error)

    def _apply(self, event: str) -> None:
        if event.startswith("?"):
            self._attempts.setdefault(event[1:], self._stored_count)
        elif event.startswith("-"):
            self._attempts.pop(event[1:], None)
        else:
            self._attempts.pop(event, None)
            self._stored_tokens.append(event)
            self._stored_count += 1

    def _current_events(self) -> list[str]:
        """Return the recorded events that are still needed to recognize segments, oldest first."""
        first = self._stored_count - len(self._stored_tokens)
        attempts = [(max(count, first), 0, f"?{token}") for token, count in self._attempts.items()]
        stored_events = [(count, 1, token) for count, token in enumerate(self._stored_tokens, first)]
        return [event for _, _, event in sorted(attempts + stored_events)]

    def _rewrite_file(self) -> None:
        self.close()
        temporary = self._path.with_suffix(".new")
        try:
            self._file = os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND, 0o600)
            os.write(self._file, "".join(f"{event}\n" for event in self._current_events()).encode())
            sync_file(self._file)
            temporary.replace(self._path)
        except OSError as error:
            self._warn(error)

    def _warn(self, error: OSError) -> None:
        """Log the first write error. Exports continue, because only a restart needs the recorded events."""
        if not self._has_warned:
            self._has_warned = True
            logger.warning("cannot write to %s, a restart may store segments twice: %s", self._path.parent, error)
