"""Inserts of WAL segments into the shards of a cluster, side by side.

Each shard takes one segment at a time, and repeats it until it is stored. So only the inserts of other collectors can
make ClickHouse forget its token. Meanwhile, other segments are only inserted into the other shards.
"""

import logging
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass

from prometheus_client import Counter
from spanhouse_storage import Store, StoreError, StoreUnavailable
from spanhouse_storage.cluster.shards import Shard
from spanhouse_storage.errors import is_out_of_memory, is_shard_down
from spanhouse_storage.ingest.native import Blocks

from spanhouse_collector.exporter.partial_inserts import may_have_forgotten
from spanhouse_collector.signals import OtlpSignal
from spanhouse_collector.write_ahead_log import Segment

logger = logging.getLogger(__name__)

_INITIAL_DELAY, _MAX_DELAY = 0.5, 5.0
_MAX_LEAD_SECONDS = 2.0  # for which the first shard that has a segment waits for the others


@dataclass(slots=True)
class _Insert:
    """The blocks of a segment on their way to a shard.

    start: monotonic time of the first attempt. error: of the last attempt. is_awaited: by `insert`.
    """

    token: str
    shard: Shard
    start: float
    error: Exception | None = None
    is_awaited: bool = True


class ShardInserts:
    """Inserts the segments of one signal, with a thread for each shard. Calls of `insert` must not overlap.

    failures: counts failed attempts. on_ready: function that a thread calls when a shard that fell behind takes
    segments again.
    """

    def __init__(self, signal: OtlpSignal, store: Store, failures: Counter, on_ready: Callable[[], object]) -> None:
        self._signal = signal
        self._store = store
        self._failures = failures
        self._on_ready = on_ready
        self._changed = threading.Condition()
        self._running: dict[int, _Insert] = {}
        self._ended: dict[str, list[_Insert]] = {}  # by token, until the segment has recorded them
        self._stopping = threading.Event()

    @property
    def error(self) -> str | None:
        """Why a shard does not take segments, or None."""
        with self._changed:
            errors = (
                f"shard {each.shard.name}: {_reason(each.error)}" for each in self._running.values() if each.error
            )
            return next(errors, None)

    def must_wait(self, segment: Segment) -> bool:
        """Return whether `insert` can do nothing for a segment before the next call of `on_ready`."""
        with self._changed:
            if segment.shards is None or any(each.error is None for each in self._ended.get(segment.token, ())):
                return False
            if segment.token in self._ended:
                return self.is_running(segment)
            return segment.shards.missing <= self._running.keys()

    def is_running(self, segment: Segment) -> bool:
        with self._changed:
            return any(each.token == segment.token for each in self._running.values())

    def has_begun(self, segment: Segment) -> bool:
        """Return whether an insert of a segment is running, or has a result that is not recorded yet."""
        with self._changed:
            return segment.token in self._ended or self.is_running(segment)

    def insert(self, segment: Segment, age: float) -> frozenset[int]:
        """Insert a segment into the shards that lack it and are ready, and return those that still lack it.

        age: seconds since its first attempt, which may be that of an earlier process.
        Raises StoreError if a shard refuses the segment, but only when the segment has recorded all other results.
        """
        assert segment.shards is not None  # noqa: S101 - the exporter assigns them first
        missing = segment.shards.missing
        with self._changed:
            ready = missing - self._running.keys() - {each.shard.number for each in self._ended.get(segment.token, ())}
        inserts = self._start(segment, segment.shards.total, ready, age) if ready else []
        with self._changed:
            self._wait(inserts)
            ended = [each for each in self._ended.pop(segment.token, ()) if each.shard.number in missing]
            stored = {each.shard.number for each in ended if each.error is None}
            errors = [each.error for each in ended if each.error]
            if errors and not stored and not self.is_running(segment):
                raise errors[0]
            if ended and stored != missing:
                self._ended[segment.token] = ended
            return missing - stored

    def confirm(self, segment: Segment) -> None:
        """Forget the results that the name of a segment has recorded."""
        with self._changed:
            if failed := [each for each in self._ended.pop(segment.token, ()) if each.error or _lacks(segment, each)]:
                self._ended[segment.token] = failed

    def stop(self) -> None:
        """Start no further attempts."""
        self._stopping.set()

    def _start(self, segment: Segment, count: int, numbers: frozenset[int], age: float) -> list[_Insert]:
        shards = self._store.shards.current(at_least=count)
        blocks = self._store.convert(segment.path, self._signal.storage_signal, count)
        inserts = [_Insert(segment.token, shards[number], time.monotonic() - age) for number in sorted(numbers)]
        with self._changed:
            for each in inserts:
                name, arguments = f"shard {each.shard.name}", (each, blocks[each.shard.number])
                threading.Thread(target=self._run, args=arguments, name=name, daemon=True).start()
                self._running[each.shard.number] = each
        return inserts

    def _wait(self, inserts: list[_Insert]) -> None:
        def has_result(each: _Insert) -> bool:
            return each.error is not None or self._running.get(each.shard.number) is not each

        if inserts:
            self._changed.wait_for(lambda: any(map(has_result, inserts)))
            self._changed.wait_for(lambda: all(map(has_result, inserts)), _MAX_LEAD_SECONDS)
        for each in inserts:
            each.is_awaited = False

    def _run(self, insert: _Insert, blocks: Blocks) -> None:
        delay = _INITIAL_DELAY
        while _may_succeed_later(error := self._attempt(insert, blocks)):
            self._failures.inc()
            if insert.error is None:
                logger.warning("shard %s: cannot store data, retrying: %s", insert.shard.name, error)
            with self._changed:
                insert.error = error
                self._changed.notify_all()
            if self._stopping.wait(delay):
                return
            delay = min(2 * delay, _MAX_DELAY)
        if insert.error and not error:
            logger.info("shard %s: stores data again", insert.shard.name)
        with self._changed:
            insert.error = error
            self._ended.setdefault(insert.token, []).append(self._running.pop(insert.shard.number))
            self._changed.notify_all()
            if not insert.is_awaited and not self._stopping.is_set():
                self._on_ready()

    def _attempt(self, insert: _Insert, blocks: Blocks) -> Exception | None:
        """Insert the blocks, and remove each from the list once it is stored."""
        try:
            age, numbers = time.monotonic() - insert.start, [insert.shard.number]
            if may_have_forgotten(self._signal, self._store, age, numbers):
                # The exporter then checks what the shard has of the segment.
                return StoreError("other collectors have stored so much that the shard may not recognize a repetition")
            blocks[:] = self._store.blocks_to_insert(blocks, age, insert.shard)
            while blocks:
                self._store.insert_block(*blocks[0], insert.token, self._signal.storage_signal, insert.shard)
                del blocks[0]
        except Exception as error:  # any error, because the shard would never be ready again
            return error
        return None


def _reason(error: Exception) -> str:
    """Return a short text for the status. The log has the addresses that ClickHouse tried."""
    return "no replica responds" if is_shard_down(error.__cause__ or error) else str(error)


def _lacks(segment: Segment, insert: _Insert) -> bool:
    return segment.shards is not None and insert.shard.number in segment.shards.missing


def _may_succeed_later(error: Exception | None) -> bool:
    return isinstance(error, StoreUnavailable) and not is_out_of_memory(error)
