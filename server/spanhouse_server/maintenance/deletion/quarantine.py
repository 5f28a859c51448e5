"""Deletion from quarantined files. Their other items and requests stay."""

from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from google.protobuf.message import DecodeError
from spanhouse_collector.quarantine.entries import QuarantineDirectory, QuarantineEntry
from spanhouse_collector.signals import SIGNALS
from spanhouse_query.filters.ast import Everything
from spanhouse_query.filters.text_search import encoded_text_pattern
from spanhouse_storage.ingest.frame import Frame, encode_frame, mentions_tenant

from spanhouse_server.maintenance.deletion.filters import Filters
from spanhouse_server.maintenance.deletion.otlp_items import Item, search

_FIELDS = {
    "traces": ("resource_spans", "scope_spans", "spans"),
    "logs": ("resource_logs", "scope_logs", "log_records"),
    "metrics": ("resource_metrics", "scope_metrics", "metrics"),
}


@dataclass(slots=True)
class QuarantineSearch:
    """Finds the selected data of a tenant.

    texts: for bytes that cannot be parsed, see `find_texts`. has_all_tenants: whether such bytes may be deleted even if
    they do not name the tenant. matching, undecided: ids of the entries that have, or may still have, selected data.
    """

    tenant: str
    filters: Filters
    texts: Sequence[Sequence[str | bytes]]
    has_all_tenants: bool = False
    matching: set[str] = field(default_factory=set)
    undecided: set[str] = field(default_factory=set)

    def run(self, path: Path, *, delete: bool) -> None:
        """Search all entries of a directory. Raises OSError."""
        directory = QuarantineDirectory(path)
        for entry in directory.entries():
            if entry.signal in self.filters or (entry.signal == "metrics" and self.texts):
                with suppress(FileNotFoundError):  # it was retried or dropped meanwhile
                    self._search(directory, entry, delete=delete)

    def _search(self, directory: QuarantineDirectory, entry: QuarantineEntry, *, delete: bool) -> None:
        data, parts, requests, total = entry.path.read_bytes(), [], Counter[str](), 0
        for part, body in entry.parts():
            if not isinstance(part, Frame):
                parts += [] if self._is_in_damage(entry, body) else [body]
                continue
            rest, removed = self._filter_request(entry, body) if part.tenant == self.tenant else (body, 0)
            items = max(0, part.items - removed)
            if rest is body:
                parts.append(data[part.start : part.end])
            elif rest:
                parts.append(encode_frame(part.tenant, part.received_at, rest, items=items))
            else:
                continue
            requests[part.tenant] += 1
            total += items
        if b"".join(parts) != data:
            self.matching.add(entry.id)
            if delete:
                directory.replace(entry, parts, requests, total)

    def _filter_request(self, entry: QuarantineEntry, body: bytes) -> tuple[bytes, int]:
        """Return a request without the selected items, and their number."""
        if (node := self.filters.get(entry.signal)) == Everything():
            return b"", 0
        try:
            request = SIGNALS[entry.signal].request_type.FromString(body)
        except DecodeError:
            return b"" if self._has_texts(entry, body) else body, 0
        (resources, scopes, items), removed = _FIELDS[entry.signal], 0
        for resource in getattr(request, resources):
            for scope in getattr(resource, scopes):
                members = getattr(scope, items)
                for index in reversed(range(len(members))):
                    result: bool | None
                    if node is None:  # a metric, for a filter of spans or log records
                        result = self._has_texts(
                            entry, resource.resource.SerializeToString() + members[index].SerializeToString()
                        )
                    else:
                        result = Item.read(entry.signal, resource, scope, members[index]).matches(node)
                    if result is None:
                        self.undecided.add(entry.id)
                    elif result:
                        removed += _count_points(members[index]) if entry.signal == "metrics" else 1
                        del members[index]
            _remove_empty(getattr(resource, scopes), items)
        _remove_empty(getattr(request, resources), scopes)
        return request.SerializeToString() if removed else body, removed

    def _is_in_damage(self, entry: QuarantineEntry, data: bytes) -> bool:
        is_of_tenant = mentions_tenant(data, self.tenant)
        if self.filters.get(entry.signal) == Everything():
            return is_of_tenant
        return (is_of_tenant or (self.has_all_tenants and not mentions_tenant(data))) and self._has_texts(entry, data)

    def _has_texts(self, entry: QuarantineEntry, data: bytes) -> bool:
        if not self.texts:
            self.undecided.add(entry.id)
        return any(all(_occurs(text, data) for text in texts) for texts in self.texts)


def _occurs(text: str | bytes, data: bytes) -> bool:
    return (
        text in data if isinstance(text, bytes) else text.encode() in data or search(encoded_text_pattern(text), data)
    )


def _count_points(metric: Any) -> int:
    return len(getattr(metric, metric.WhichOneof("data") or "gauge").data_points)


def _remove_empty(messages: Any, name: str) -> None:
    for index in reversed(range(len(messages))):
        if not getattr(messages[index], name):
            del messages[index]
