"""Who can tell that a silent service is down. With `web → catalog` and `web → queue → mailer`:

    silent    what the others show                        result
    web       nothing, because its callers send no spans  down
    catalog   the calls of web fail                       down
    catalog   they have failed, and then stopped          down
    catalog   the calls of web succeed                    only its spans are missing
    catalog   web has stopped calling it                  no fault of its own
    mailer    web sends messages that nobody receives     down

Previews are removed all the time, so their silence is no fault. Times are unix seconds.
"""

import re

from spanhouse_query.interface.series import Labels
from spanhouse_runtime.units import DAY_S, HOUR_S, MINUTE_S

from spanhouse_detection.compare.silence import find_busy_hour
from spanhouse_detection.excuse.lookup import BEFORE, Lookup, Suspect, Totals
from spanhouse_detection.measure.rows import CALLS, MESSAGES, OUTCOMES

_RECENT = 3 * MINUTE_S
_MIN_CALLS = 3
_MIN_DEMAND = 0.1
"""A smaller share of requests without a caller may be lost spans."""
_PREVIEW = re.compile(r"(?<![a-z])(preview|review|ephemeral|feature|(pr|mr|pull)[-_/]?\d+)(?![a-z])", re.IGNORECASE)
_PRODUCTION = re.compile(r"(?<![a-z])(?<!pre.)(?<!non.)(prod|prd|production|live)(?![a-z])", re.IGNORECASE)


async def is_preview(_lookup: Lookup, suspect: Suspect) -> bool:
    return bool(_PREVIEW.search(suspect.series["environment"]))


async def has_no_witness(lookup: Lookup, suspect: Suspect) -> bool:
    """Return whether nothing shows that a service is down."""
    service, environment = suspect.service
    is_silence = lookup.measure == "silence"  # then it may have had no request for days
    own = {"environment": environment, "server": service}
    calls = (await lookup.recent(CALLS, suspect, _RECENT)).where(own)
    if _have_failed(calls) or (not is_silence and await _have_callers_given_up(lookup, suspect, own)):
        return False
    periods = await (_find_earlier_week if is_silence else _find_last_requests)(lookup, suspect)
    if periods is None:
        return True
    requests, calls, messages = [
        await lookup.totals(source, suspect, periods) for source in (OUTCOMES, CALLS, MESSAGES)
    ]
    callers = calls.where(own).values_of("client")
    for queue in messages.where(own).values_of("client"):
        if not messages.where({"server": queue})("requests"):  # its senders send no spans
            callers.discard(queue)
        elif _is_growing(queue, service, messages, await lookup.recent(MESSAGES, suspect, _RECENT)):
            return False
    is_entry = _is_entry(suspect, requests.where(suspect.series)("requests"), calls, callers)
    return not is_entry or await _is_young_copy(lookup, suspect, requests)


async def has_no_telemetry(lookup: Lookup, suspect: Suspect) -> bool:
    return not (await lookup.recent(OUTCOMES, suspect, 2 * MINUTE_S, of_all=True))("requests")


def _have_failed(calls: Totals) -> bool:
    return calls("errors") >= max(_MIN_CALLS, calls("requests") / 2)


async def _have_callers_given_up(lookup: Lookup, suspect: Suspect, own: Labels) -> bool:
    """Return whether the calls of the last minute that had any went unanswered, as before a circuit breaker opens."""
    minutes = range(suspect.onset - BEFORE, suspect.began, MINUTE_S)
    calls = (await lookup.totals(CALLS, suspect, minutes)).where(own)
    last = int(calls.rows.start[calls.selected].max(initial=0))
    if not _have_failed(calls := calls.since(last)):
        return False
    answers = (await lookup.totals(OUTCOMES, suspect, minutes)).where(suspect.series).since(last)
    return answers("requests") <= calls("requests") / 2


def _is_entry(suspect: Suspect, requests: float, calls: Totals, callers: set[str]) -> bool:
    """Return whether most of the demand comes from untraced callers. What a service causes itself is no demand."""
    service, environment = suspect.service
    calls = calls.where({"environment": environment})
    counts = {caller: calls.where({"client": caller, "server": service})("requests") for caller in callers}
    untraced = requests - sum(counts.values())
    if untraced < _MIN_DEMAND * requests:
        return False
    reached, pending = {service}, [service]
    while untraced < sum(count for caller, count in counts.items() if caller not in reached):
        if not pending:
            return False
        callees = calls.where({"client": pending.pop()}).values_of("server") - reached
        reached |= callees
        pending += callees
    return True


def _is_growing(queue: str, consumer: str, usual: Totals, recent: Totals) -> bool:
    """Return whether at least half of a consumer's usual share of the messages stays in a queue."""
    sent, usually_sent = (totals.where({"server": queue})("requests") for totals in (recent, usual))
    received, usually_received = (totals.where({"client": queue})("requests") for totals in (recent, usual))
    own_share = usual.where({"client": queue, "server": consumer})("requests") / usually_sent
    return sent >= _MIN_CALLS and sent * usually_received / usually_sent - received >= sent * own_share / 2


async def _find_last_requests(lookup: Lookup, suspect: Suspect) -> range:
    """Return a period in which a collapsed service was still at work. With few requests, it is noticed late."""
    minutes = range(suspect.onset - BEFORE, suspect.began - 2 * MINUTE_S, MINUTE_S)
    if (await lookup.totals(OUTCOMES, suspect, minutes)).where(suspect.series)("requests"):
        return minutes
    return range(suspect.onset - 2 * HOUR_S, suspect.onset, MINUTE_S)


async def _find_earlier_week(lookup: Lookup, suspect: Suspect) -> range | None:
    hour = await find_busy_hour(lookup.context, suspect.labels, suspect.end - MINUTE_S)
    return None if hour is None else range(hour, hour + HOUR_S, HOUR_S)


async def _is_young_copy(lookup: Lookup, suspect: Suspect, usual: Totals) -> bool:
    """Return whether an environment is younger than a day, and its service continues in a busier one."""
    service, environment = suspect.service
    usual, running = usual.where({"service": service}), await lookup.at_first(OUTCOMES, suspect)
    others = running.where({"service": service}).values_of("environment")
    busiest = max((usual.where({"environment": name})("requests") for name in others), default=0)
    if _PRODUCTION.search(environment) or busiest <= usual.where(suspect.series)("requests"):
        return False
    lives = await lookup.activity(suspect).read_lives()
    return all(life.first > suspect.onset - DAY_S for key, life in lives.items() if key[1] == environment)
