"""Replacement of a WAL file ("segment") by two halves, or by a rewritten file with the same requests.

The original is removed last. While it exists, its replacements do not count (`original_path`), so a crash leaves
either the original or the replacements. Repeating the replacement gives the same names.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from spanhouse_runtime.durable_files import sync_directory, write_durably
from spanhouse_storage.ingest.frame import Frame

from spanhouse_collector.write_ahead_log.segment import SHARDS_MARK, Segment, SegmentShards

_HALVES = ("a", "b")
_REWRITTEN = "r"


def split_segment(segment: Segment, data: memoryview, frames: Sequence[Frame]) -> list[Segment]:
    """Replace a segment by two halves, or by one file if there is one request. After an OSError it is unchanged."""
    middle = len(frames) // 2
    with _replace(segment, *_HALVES):
        return [
            _write_half(segment, name, data, half)
            for name, half in zip(_HALVES, (frames[:middle], frames[middle:]), strict=True)
            if half
        ]


def rewrite_segment(segment: Segment, frames: Sequence[bytes | memoryview]) -> Segment:
    """Replace a segment by the same requests in other bytes. After an OSError it is unchanged."""
    path = _replacement_path(segment, _REWRITTEN)
    with _replace(segment, _REWRITTEN):
        write_durably(path, frames)
    size = sum(map(len, frames))
    return Segment(path, size, segment.items, is_rewritten=True, was_quarantined=segment.was_quarantined)


def rename_for_shards(segment: Segment, shards: SegmentShards) -> Segment:
    """Record in the name of a segment which shards lack it. Its replacements inherit this. Raises OSError."""
    stem = SHARDS_MARK.sub(shards.mark, segment.path.stem) if segment.shards else segment.path.stem + shards.mark
    return _rename(segment, segment.path.with_stem(stem))


def _rename(segment: Segment, path: Path) -> Segment:
    segment.path.rename(path)
    try:
        sync_directory(path.parent)
    except OSError:
        path.rename(segment.path)
        raise
    return replace(segment, path=path)


def original_path(path: Path) -> Path:
    """Return the path of the WAL file that this one replaces. If it replaces none, the returned path does not exist."""
    return path.with_stem(path.stem.rpartition("-")[0] or "-")


def _replacement_path(segment: Segment, name: str) -> Path:
    return segment.path.with_stem(f"{segment.path.stem}-{name}")


@contextmanager
def _replace(segment: Segment, *names: str) -> Iterator[None]:
    """Delete a segment after this context has written its replacements. After an OSError, delete these instead."""
    try:
        yield
    except OSError:
        for name in names:
            _replacement_path(segment, name).unlink(missing_ok=True)
        raise
    segment.path.unlink()
    sync_directory(segment.path.parent)


def _write_half(segment: Segment, name: str, data: memoryview, frames: Sequence[Frame]) -> Segment:
    path = _replacement_path(segment, name)
    write_durably(path, (data[frame.start : frame.end] for frame in frames))
    size = sum(frame.end - frame.start for frame in frames)
    return Segment(path, size, sum(frame.items for frame in frames), was_quarantined=segment.was_quarantined)
