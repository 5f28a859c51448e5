"""Silences and acknowledgements, which apply to all members. The latest version wins."""

from collections import defaultdict
from collections.abc import Iterable, Mapping

from spanhouse_alerting.commits.encoding import RecordDecoder, encode_record
from spanhouse_alerting.records.acknowledgement import Acknowledgement
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.silence import Silence
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.standby.member import Entry, GroupMember

_TYPES: tuple[type[Acknowledgement | Silence], ...] = (Acknowledgement, Silence)
# A member that returns within this time does not bring back an earlier version of a record that has expired.
_REMEMBER_EXPIRED = 7 * 86_400_000


class SharedChanges:
    def __init__(self, member: GroupMember) -> None:
        self._member = member
        self._decoder = RecordDecoder(_TYPES)

    def share(self, tenant: str, records: Iterable[Record]) -> None:
        """Send those records to the other members that are new silences or acknowledgements."""
        for record in records:
            if isinstance(record, _TYPES):
                key, version = f"{record.key} {tenant}", _version(record)
                known = self._member.entries(record.kind).get(key)
                if known is None or known.version < version:
                    expires_at = record.expires_at + _REMEMBER_EXPIRED
                    self._member.share(Entry(record.kind, key, version, expires_at, encode_record(record)))

    def exchange(self, states: Mapping[str, TenantState], now: int) -> dict[str, list[Record]]:
        """Share the stored records, and return the newer versions of other members by tenant."""
        updates: defaultdict[str, list[Record]] = defaultdict(list)
        for record_type in _TYPES:
            for tenant, state in states.items():
                self.share(tenant, state[record_type].values())
            for entry in self._member.entries(record_type.kind).values():
                key, _, tenant = entry.key.partition(" ")
                stored = states[tenant][record_type].get(key) if tenant in states else None
                is_update = _version(stored) < entry.version if stored else now < entry.expires_at - _REMEMBER_EXPIRED
                if is_update and (record := self._decoder.decode(entry.topic, entry.value)):
                    updates[tenant].append(record)
        return updates


def next_version(previous: Acknowledgement | Silence | None, now: int) -> int:
    """Return the time for a change, which must win even if the clock was ahead at the previous one."""
    return _version(previous) + 1 if previous and _version(previous) > now else now


def _version(record: Acknowledgement | Silence) -> int:
    return record.updated_at if isinstance(record, Silence) else record.at
