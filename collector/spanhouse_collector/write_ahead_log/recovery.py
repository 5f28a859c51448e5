"""Recovery of WAL files that an earlier process left. The last file may be incomplete after a crash."""

import logging
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from spanhouse_runtime.durable_files import TEMPORARY_SUFFIX, sync_directory, write_durably
from spanhouse_storage.ingest.frame import SEGMENT_SUFFIX, DamagedRange, Frame, read_segment

from spanhouse_collector.quarantine import Quarantine, QuarantineKind
from spanhouse_collector.write_ahead_log.contents import Content, summarize_frames
from spanhouse_collector.write_ahead_log.replacement import original_path
from spanhouse_collector.write_ahead_log.segment import Segment, find_read_error

logger = logging.getLogger(__name__)


@dataclass(frozen=True, slots=True)
class RecoveredSegment:
    """A WAL file of an earlier process. frames: number of valid requests. damage: ranges that were removed."""

    segment: Segment
    frames: int
    damage: Sequence[DamagedRange]
    contents: Mapping[str, Content]


def recover_segments(
    directory: Path, quarantine: Quarantine, on_frame: Callable[[Frame], None]
) -> Iterator[RecoveredSegment]:
    """Remove damaged data from all WAL files in a directory, and yield these files, oldest first. Raises OSError.

    Damaged ranges go to the quarantine, although most are requests that were never acknowledged, because a crash
    interrupted the write. Files without a valid request are removed. A file that cannot be read or repaired is left for
    another start.

    on_frame: function that is called for each valid request.
    """
    for temporary in directory.glob(f"*{TEMPORARY_SUFFIX}"):
        temporary.unlink()
    for path in sorted(directory.glob(f"*{SEGMENT_SUFFIX}")):
        if original_path(path).exists():  # a crash interrupted the replacement
            path.unlink()
            continue
        if error := find_read_error(path):
            logger.error("segment %s: cannot read it, leaving it in place: %s", path.name, error)
            continue
        try:
            recovered_segment = _recover(path, quarantine, on_frame)
        except OSError as error:
            logger.error("segment %s: damaged and cannot be repaired, leaving it in place: %s", path.name, error)
            continue
        if not recovered_segment.frames and not recovered_segment.damage:
            logger.warning(
                "segment %s: is empty; its requests are lost, unless a crash came before its first write", path.name
            )
        if not recovered_segment.frames:
            path.unlink()
        if recovered_segment.frames or recovered_segment.damage:
            yield recovered_segment
    sync_directory(directory)


def _recover(path: Path, quarantine: Quarantine, on_frame: Callable[[Frame], None]) -> RecoveredSegment:
    data, frames, damage = read_segment(path)
    for frame in frames:
        on_frame(frame)
    if damage:
        quarantine_damage(path, data, damage, quarantine)
        write_durably(path, (data[frame.start : frame.end] for frame in frames))
    size = sum(frame.end - frame.start for frame in frames)
    segment = Segment(path, size, sum(frame.items for frame in frames))
    return RecoveredSegment(segment, len(frames), damage, summarize_frames(frames))


def quarantine_damage(path: Path, data: memoryview, damage: Sequence[DamagedRange], quarantine: Quarantine) -> None:
    """Copy the damaged ranges of a WAL file into quarantine. Raises OSError."""
    for part in damage:
        name = f"{path.stem}-{part.start}.torn"
        quarantine.add(name, data[part.start : part.end], kind=QuarantineKind.DAMAGED, reason=part.reason)
