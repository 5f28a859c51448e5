"""Separation of requests that ClickHouse cannot store from the others, so that they do not block the export."""

import logging
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass

from spanhouse_storage import DataRefused, RequestTooLarge, Store, StoreError
from spanhouse_storage.errors import is_out_of_memory
from spanhouse_storage.ingest.frame import Frame, read_segment

from spanhouse_collector.exporter.canonical import canonicalize_frame
from spanhouse_collector.exporter.partial_inserts import are_spans_stored, is_partly_stored
from spanhouse_collector.quarantine import Quarantine, QuarantineKind
from spanhouse_collector.signals import OtlpSignal
from spanhouse_collector.write_ahead_log import Segment
from spanhouse_collector.write_ahead_log.recovery import quarantine_damage
from spanhouse_collector.write_ahead_log.replacement import rewrite_segment, split_segment

logger = logging.getLogger(__name__)

_MAX_MEMORY_FAILURES = 4
_MAX_MEMORY_FAILURES_OF_HALF = 2
_MAX_CONSECUTIVE_REFUSALS = 20


@dataclass(slots=True)
class _MemoryFailures:
    """How often ClickHouse ran out of memory while inserting a WAL segment.

    stored_before: number of other segments that were stored before the first failure.
    """

    stored_before: int
    count: int = 0


class FaultIsolation:
    """Finds requests that ClickHouse cannot store, and moves them to the quarantine directory.

    A WAL segment that ClickHouse refuses is first rewritten as the protobuf library would write it. If it is refused
    again, or exceeds the memory limit several times, it is split in halves, and so on down to single requests. A single
    request that is refused goes to quarantine at once. One that exceeds the memory limit goes there only if other
    segments were stored meanwhile. Segments that are too large for a proxy are split at once.

    If many segments in a row are refused, the fault is not in the data. Nothing more is split or quarantined then until
    a segment is stored again. Runs in the exporter's thread.
    """

    def __init__(self, signal: OtlpSignal, store: Store, quarantine: Quarantine) -> None:
        self._signal = signal
        self._store = store
        self._quarantine = quarantine
        self._stored_segments = 0
        self._consecutive_refusals = 0
        self._has_logged_split = False
        self._memory_failures: dict[str, _MemoryFailures] = {}

    def record_success(self, segment: Segment) -> None:
        self._stored_segments += 1
        self._consecutive_refusals = 0
        self._memory_failures.pop(segment.token, None)

    def replace(self, segment: Segment, error: StoreError) -> list[Segment]:
        """Return the WAL segments to export instead of a segment whose insert failed.

        These are the rewritten segment or its two halves, none if the data was moved to quarantine, or the same segment
        if it should be retried later. Raises `error` if the data is not the cause.
        """
        if isinstance(error, RequestTooLarge):
            return self._replace_too_large(segment, error)
        if isinstance(error, DataRefused):
            if rewritten_segment := self._canonicalize(segment):
                return [rewritten_segment]
            self._consecutive_refusals += 1
            if self._consecutive_refusals > _MAX_CONSECUTIVE_REFUSALS:
                return [segment]
            return self._split_or_quarantine(segment, error, is_data_at_fault=True)
        if not is_out_of_memory(error):
            raise error
        failures = self._memory_failures.setdefault(segment.token, _MemoryFailures(self._stored_segments))
        failures.count += 1
        if failures.count < _MAX_MEMORY_FAILURES:
            return [segment]
        has_stored_others = self._stored_segments > failures.stored_before
        return self._split_or_quarantine(segment, error, is_data_at_fault=has_stored_others)

    def quarantine_if_stored(self, segment: Segment) -> bool:
        """Move a WAL segment to quarantine if at least a part of it is stored, and return whether this was done.

        Used if the first insert was so long ago that ClickHouse may no longer recognize the segment, and would store it
        twice. Raises StoreError.
        """
        _, frames, _ = read_segment(segment.path)
        if not self._is_stored(segment, frames):
            return False
        reason = "partly stored before so many other segments that ClickHouse may store it again"
        self._quarantine_partial(segment, frames, reason)
        return True

    def quarantine_if_moved(self, segment: Segment) -> bool:
        """Move a WAL segment to quarantine if a migration has stored its spans, and return whether this was done.

        Such spans do not name their segment, so nothing tells which of its other rows are stored. Raises StoreError.
        """
        data, frames, _ = read_segment(segment.path)
        if self._is_stored(segment, frames) or not are_spans_stored(self._store, data, frames):
            return False
        self._quarantine_partial(segment, frames, "partly or fully stored before an upgrade")
        return True

    def _quarantine_partial(self, segment: Segment, frames: Sequence[Frame], reason: str) -> None:
        """Move a partly stored WAL segment to quarantine, because another insert could store items twice."""
        logger.error("segment %s: %s, moving it to quarantine", segment.path.name, reason)
        self._move_to_quarantine(segment, Counter(frame.tenant for frame in frames), QuarantineKind.PARTIAL, reason)

    def _is_stored(self, segment: Segment, frames: Sequence[Frame]) -> bool:
        shards = segment.shards.missing if segment.shards else None
        return is_partly_stored(self._signal, self._store, frames, shards)

    def _replace_too_large(self, segment: Segment, error: RequestTooLarge) -> list[Segment]:
        is_data_at_fault = self._consecutive_refusals < _MAX_CONSECUTIVE_REFUSALS
        replacements = self._split_or_quarantine(segment, error, is_data_at_fault=is_data_at_fault)
        if not replacements:
            self._consecutive_refusals += 1
        elif not self._has_logged_split:
            logger.warning("segment %s: splitting it and others that are too large: %s", segment.path.name, error)
            self._has_logged_split = True
        return replacements

    def _canonicalize(self, segment: Segment) -> Segment | None:
        """Rewrite a segment in canonical form, unless nothing changes or it is damaged or partly stored."""
        data, frames, damage = read_segment(segment.path)
        canonical_frames = [canonicalize_frame(self._signal, data, frame) for frame in frames]
        if not any(canonical_frames) or damage or self._is_stored(segment, frames):
            return None
        logger.info("segment %s: refused by ClickHouse, retrying in canonical form", segment.path.name)
        pairs = zip(canonical_frames, frames, strict=True)
        return rewrite_segment(segment, [canonical or data[frame.start : frame.end] for canonical, frame in pairs])

    def _split_or_quarantine(self, segment: Segment, error: StoreError, *, is_data_at_fault: bool) -> list[Segment]:
        """Split a segment, or quarantine it if it is partly stored or has only one request."""
        data, frames, damage = read_segment(segment.path)
        is_stored = self._is_stored(segment, frames)
        if (len(frames) > 1 or damage) and not is_stored:
            quarantine_damage(segment.path, data, damage, self._quarantine)
            halves = split_segment(segment, data, frames)
            self._pass_on_memory_failures(segment, halves)
            return halves
        if not is_data_at_fault:
            return [segment]
        if is_stored:
            kind = QuarantineKind.PARTIAL
        else:
            kind = QuarantineKind.REFUSED if isinstance(error, DataRefused) else QuarantineKind.MEMORY
        self._move_to_quarantine(segment, Counter(frame.tenant for frame in frames), kind, str(error))
        return []

    def _pass_on_memory_failures(self, segment: Segment, halves: list[Segment]) -> None:
        """Reduce how often the halves of a segment may exceed the memory limit before they are split too."""
        if failures := self._memory_failures.pop(segment.token, None):
            count = _MAX_MEMORY_FAILURES - _MAX_MEMORY_FAILURES_OF_HALF
            self._memory_failures |= {half.token: _MemoryFailures(failures.stored_before, count) for half in halves}

    def _move_to_quarantine(self, segment: Segment, requests: Counter[str], kind: QuarantineKind, reason: str) -> None:
        name = f"{segment.path.stem}.{'frame' if requests.total() == 1 else 'frames'}"
        data = segment.path.read_bytes()
        path = self._quarantine.add(name, data, kind=kind, reason=reason, requests=requests, items=segment.items)
        segment.path.unlink(missing_ok=True)
        self._memory_failures.pop(segment.token, None)
        tenants = ", ".join(sorted(requests))
        logger.warning("cannot store a request of tenant %s, moved it to %s: %s", tenants, path, reason)
