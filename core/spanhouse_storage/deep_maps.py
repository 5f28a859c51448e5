"""Preparation of log records for the views, whose schema has only two levels of maps (0030_log_lines.sql)."""

import re
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from spanhouse_storage.frame import Frame, encode_frame, scan

if TYPE_CHECKING:
    from opentelemetry.proto.common.v1.common_pb2 import AnyValue

# The same limits as in native/src/logs/body.rs.
_MAX_DEPTH = 8
_MAX_MEMBERS = 1024
_MAX_PREFIX_CHARACTERS = 128
_LENGTH = rb"[\x80-\xff]{0,4}[\x00-\x7f]"
_MEMBER_WITH_MAP = re.compile(rb"\x12%b\x32%b\x0a" % (_LENGTH, _LENGTH))


@contextmanager
def without_deep_maps(segment: Path) -> Iterator[Path]:
    """Yield a WAL segment of logs in which keys with dots replace all but the last level of nested maps."""
    data = memoryview(segment.read_bytes())
    if not _MEMBER_WITH_MAP.search(data):
        yield segment
        return
    with tempfile.NamedTemporaryFile(prefix="spanhouse-") as file:
        for part in scan(data):
            rewritten = isinstance(part, Frame) and _rewrite(part, data[part.body : part.end])
            file.write(rewritten or data[part.start : part.end])
        file.flush()
        yield Path(file.name)


def _rewrite(frame: Frame, body: memoryview) -> bytes | None:
    """Return a frame without deep maps, or None if it has none or is invalid."""
    from google.protobuf.message import DecodeError  # takes time at the start
    from opentelemetry.proto.collector.logs.v1.logs_service_pb2 import ExportLogsServiceRequest

    if not _MEMBER_WITH_MAP.search(body):
        return None
    try:
        request = ExportLogsServiceRequest.FromString(bytes(body))
    except DecodeError:
        return None
    records = (record for group in request.resource_logs for scope in group.scope_logs for record in scope.log_records)
    changes = [
        _flatten(members) for record in records for members in (record.attributes, record.body.kvlist_value.values)
    ]
    if not any(changes):
        return None
    return encode_frame(frame.tenant, frame.received_at, request.SerializeToString(), items=frame.items)


def _flatten(members: Any) -> bool:
    """Open all levels of a list of KeyValue but the last, which the view opens. Return whether the list has changed."""
    original = current = [(member.key, member.value) for member in members]
    previous = current
    for depth in range(2, _MAX_DEPTH + 1):
        if not any(value.HasField("kvlist_value") and value.kvlist_value.values for _, value in current):
            break
        opened = list(_open_maps(current))
        if depth > 2 and len(opened) > _MAX_MEMBERS:
            break
        previous, current = current, opened
    if previous is original:
        return False
    for key, value in previous:
        members.add(key=key, value=value)
    del members[: len(original)]
    return True


def _open_maps(members: Sequence[tuple[str, AnyValue]]) -> Iterator[tuple[str, AnyValue]]:
    for key, value in members:
        if value.HasField("kvlist_value") and (inner_members := value.kvlist_value.values):
            yield from ((f"{key[:_MAX_PREFIX_CHARACTERS]}.{inner.key}", inner.value) for inner in inner_members)
        else:
            yield key, value
