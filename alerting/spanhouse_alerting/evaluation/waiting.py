"""Rules wait for exact calls, because a sample may lack a rare edge, and gives one failure the weight of many.

The instants after the start of missing or estimated minutes are evaluated again, at least once a minute. A rule also
waits for those whose series or alerts it selects by name. So its results are the same as with exact data, and only
come later. There are two exceptions. A selector without a name waits for no rule, because a stalled rollup would then
stop rules that have nothing to do with calls. And alerts that read `ALERTS` do not wait for each other.
"""

from typing import NamedTuple

from spanhouse_query.interface.tenant_data import InexactCalls
from spanhouse_runtime.units import MILLISECOND_NS, MINUTE_MS

from spanhouse_alerting.evaluation.status import RuleStatus

_MAX_USUAL_WAIT = 5 * MINUTE_MS


class Wait(NamedTuple):
    """after: the last time with exact data, in unix milliseconds. error: empty for a short wait for estimated calls.

    is_failure: whether it counts towards the alert about failing rules. A short wait is normal under heavy traffic.
    """

    after: int
    error: str
    is_failure: bool

    @classmethod
    def for_calls(cls, calls: InexactCalls, now: int) -> Wait:
        after = calls.minutes.start // MILLISECOND_NS
        is_long = now - after > _MAX_USUAL_WAIT
        error = f"the rule keeps its state until the rollup catches up: {calls.message}"
        return cls(after, error if is_long or not calls.share else "", is_long)

    @classmethod
    def for_rule(cls, status: RuleStatus, offset: int) -> Wait | None:
        """Return the wait for the results of a rule. offset: how much earlier than its instants they are read."""
        if status.waits_since is None:
            return None
        error = status.error and f"the rule waits for {status.name}: {status.error}"
        return cls(status.waits_since - offset - 1, error, status.failures > 0)
