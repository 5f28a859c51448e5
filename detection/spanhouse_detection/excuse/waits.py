"""Whether the requests that seem to be missing may still arrive. Times are unix seconds."""

from spanhouse_runtime.units import MINUTE_S, SECOND_MS, SECOND_NS

from spanhouse_detection.excuse.lookup import Lookup, Suspect
from spanhouse_detection.measure.delays import MAX_DELAY, Delay, read_delays
from spanhouse_detection.measure.imports import IMPORT_SECONDS, is_any_minute_imported

_COLLAPSE_SECONDS = 10 * MINUTE_S
"""A collapse of traffic is found within this time after the last requests."""


async def is_being_imported(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether a rule has found a collapse in the past, just after minutes that are being imported."""
    reader, checkpoint = lookup.context.reader, lookup.inquiry.checkpoint
    may_import = checkpoint.has_import or reader.now // SECOND_NS < checkpoint.started_at + IMPORT_SECONDS
    if not (lookup.inquiry.rows.shares and may_import and suspect.began < checkpoint.started_at - MINUTE_S):
        return False
    return await is_any_minute_imported(reader, suspect.began - _COLLAPSE_SECONDS, suspect.began)


async def may_be_late(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether the spans of the minutes of a collapse would usually not have arrived yet."""
    reader = lookup.context.reader
    if suspect.began <= reader.now / SECOND_NS - MAX_DELAY:
        return False
    delay = (await read_delays(reader, lookup.nodes)).get(suspect.labels["service"], Delay())
    return suspect.at / SECOND_MS - delay.longest < suspect.began - MINUTE_S
