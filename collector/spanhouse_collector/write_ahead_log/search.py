"""Search for ids in the files of the write-ahead log. Protobuf stores them unchanged, so no request is parsed."""

from collections.abc import Collection
from pathlib import Path

from spanhouse_storage.ingest.frame import SEGMENT_SUFFIX

_MAX_SEARCHED_BYTES = 64 << 20  # for all ids together; a longer search would cost more than an insert
_CHUNK_BYTES = 1 << 18


def may_contain(directory: Path, ids: Collection[bytes]) -> bool:
    """Return False only if no segment has one of these ids. A segment is deleted only after its insert."""
    try:
        sizes = {path: path.stat().st_size for path in directory.iterdir() if path.suffix == SEGMENT_SUFFIX}
        if sum(sizes.values()) * len(ids) > _MAX_SEARCHED_BYTES:
            return True
        return any(_contains(path, size, ids) for path, size in sizes.items())
    except OSError:  # a segment may have been renamed or rewritten meanwhile
        return True


def _contains(path: Path, size: int, ids: Collection[bytes]) -> bool:
    overlap = max(map(len, ids))
    with path.open("rb") as file:
        for start in range(0, size, _CHUNK_BYTES):
            file.seek(start)
            chunk = file.read(_CHUNK_BYTES + overlap)
            if any(id_ in chunk for id_ in ids):
                return True
    return False
