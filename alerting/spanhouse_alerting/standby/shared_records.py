"""Conversion of rules, objectives, receivers and report schedules to and from the configuration of a group."""

from collections import defaultdict
from collections.abc import Iterable, Mapping

from spanhouse_runtime.periodic import OperationalError

from spanhouse_alerting.analysis.stored_slo import StoredSlo
from spanhouse_alerting.commits.encoding import RecordDecoder, encode_record
from spanhouse_alerting.evaluation.accepted_level import AcceptedLevel
from spanhouse_alerting.files.stored_group import StoredGroup
from spanhouse_alerting.receivers.stored_receiver import StoredReceiver, is_secret
from spanhouse_alerting.records.record import Record
from spanhouse_alerting.records.report import ReportSchedule
from spanhouse_alerting.records.state import TenantState
from spanhouse_alerting.rules.overrides import RuleOverride
from spanhouse_alerting.standby.member import Changes, RecordKey, Records, SharedRecord

_TYPES: tuple[type[ReportSchedule | RuleOverride | AcceptedLevel | StoredGroup | StoredSlo | StoredReceiver], ...] = (
    ReportSchedule,
    RuleOverride,
    AcceptedLevel,
    StoredGroup,
    StoredSlo,
    StoredReceiver,
)
_TYPES_BY_KIND = {record_type.kind: record_type for record_type in _TYPES}
_DECODER = RecordDecoder(_TYPES)


def is_shared(record: Record | None) -> bool:
    """Return whether all members have a record. Scripts send a rule group to each member, unless it is marked."""
    if isinstance(record, StoredGroup):
        return record.is_shared or bool(record.simple_document)
    return isinstance(record, _TYPES)


def encode_changes(tenant: str, records: Iterable[Record]) -> Changes:
    return {RecordKey(record.kind, tenant, record.key): _encode(record) for record in records}


def encode_states(states: Mapping[str, TenantState]) -> Records:
    changes: dict[RecordKey, SharedRecord | None] = {}
    for tenant, state in states.items():
        for record_type in _TYPES:
            changes |= encode_changes(tenant, filter(is_shared, state[record_type].values()))
    return {key: record for key, record in changes.items() if record}


def decode_changes(changes: Changes, states: Mapping[str, TenantState], now: int) -> dict[str, list[Record]]:
    """Return the records to store by tenant. Raises OperationalError."""
    records: defaultdict[str, list[Record]] = defaultdict(list)
    for (kind, tenant, name), change in changes.items():
        if change is None:
            previous = states.get(tenant, TenantState())[_TYPES_BY_KIND[kind]].get(name)
            if previous and is_shared(previous):
                records[tenant].append(previous.deleted(now))
        elif record := _DECODER.decode(kind, change.text):
            records[tenant].append(record)
        else:
            raise OperationalError(f"this release cannot read a {kind} of the group; upgrade this member")
    return records


def _encode(record: Record) -> SharedRecord | None:
    if record.expires_at is not None:  # of these types, only deleted records expire
        return None
    has_secrets = isinstance(record, StoredReceiver) and any(map(is_secret, record.settings))
    return SharedRecord(encode_record(record), has_secrets)
