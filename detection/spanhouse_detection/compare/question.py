"""The measures of the gauge `spanhouse_service_unusual`, and what a selector asks of one."""

import math
from collections.abc import Mapping
from functools import partial
from typing import NamedTuple

from spanhouse_query.interface.promql import BadExpression
from spanhouse_query.interface.series import Selector

from spanhouse_detection.compare.errors import ClientErrors, Errors
from spanhouse_detection.compare.failures import read_failures
from spanhouse_detection.compare.inquiry import DirectMeasure
from spanhouse_detection.compare.latency import Latency, MessageWait, Percentile
from spanhouse_detection.compare.measure import Measure
from spanhouse_detection.compare.rare.jobs import read_failed_jobs, read_missing_jobs
from spanhouse_detection.compare.rare.new_failures import read_new_failures
from spanhouse_detection.compare.silence import read_silence
from spanhouse_detection.compare.volume import Consumption, Traffic
from spanhouse_detection.measure import rows

UNUSUAL_GAUGE = "spanhouse_service_unusual"
MEASURES: Mapping[str, Measure | DirectMeasure] = {
    "failures": DirectMeasure(partial(read_failures, rows.OUTCOMES)),
    "errors": Errors(rows.REQUESTS, by_service=True, borrowed=200),
    "request_errors": Errors(rows.REQUESTS, borrowed=20),
    "call_errors": Errors(rows.CALLS, borrowed=20),
    "client_errors": ClientErrors(rows.SERVICES),
    "metric_failures": DirectMeasure(partial(read_failures, rows.REQUEST_METRICS)),
    "metric_errors": Errors(rows.REQUEST_METRICS),
    "latency": Latency(rows.REQUESTS, by_service=True, borrowed=1),
    "request_latency": Latency(rows.REQUESTS),
    "p95": Percentile(rows.SERVICES),
    "message_wait": MessageWait(rows.MESSAGES),
    "traffic": Traffic(rows.SERVICES),
    "consumption": Consumption(rows.MESSAGES),
    "silence": DirectMeasure(read_silence, Traffic.family),
    "job_silence": DirectMeasure(read_missing_jobs, Traffic.family),
    "job_failure": DirectMeasure(read_failed_jobs, Errors.family),
    "new_failures": DirectMeasure(read_new_failures, Errors.family),
}
PARAMETERS = ("measure", "above", "below", "confirmed")


class Question(NamedTuple):
    """size: None asks for the values of all series. is_confirmed: whether all excuses apply, or only the waits."""

    measure: str
    size: float | None
    is_confirmed: bool = False

    @classmethod
    def parse(cls, selector: Selector) -> Question:
        """Read the parameters of a selector. Raises BadExpression."""
        matchers = [matcher for matcher in selector.alternatives[0] if matcher.name in PARAMETERS]
        values = {matcher.name: matcher.value for matcher in matchers if matcher.operator == "="}
        if len(values) < len(matchers) or selector.alternatives[1:]:
            raise BadExpression(f"{UNUSUAL_GAUGE} takes measure, confirmed, and above or below, each once with =")
        name = values.pop("measure", "")
        if name not in MEASURES:
            raise BadExpression(f"{UNUSUAL_GAUGE} needs one of these as measure: {', '.join(MEASURES)}")
        if (confirmed := values.pop("confirmed", "false")) not in ("true", "false"):
            raise BadExpression(f"{UNUSUAL_GAUGE}: confirmed must be true or false, not {confirmed!r}")
        operator = measure.operator if isinstance(measure := MEASURES[name], Measure) else "above"
        if values.keys() - {operator}:
            raise BadExpression(f"{UNUSUAL_GAUGE}: the measure {name} takes only {operator}")
        try:
            size = float(values[operator]) if values else None
        except ValueError:
            size = math.nan
        if size is not None and not 0 <= size < math.inf:
            raise BadExpression(f"{UNUSUAL_GAUGE}: {operator} must be a number of at least 0, not {values[operator]!r}")
        if size is None and confirmed == "true":
            raise BadExpression(f"{UNUSUAL_GAUGE}: confirmed needs a threshold in {operator}")
        return cls(name, size, confirmed == "true")

    @property
    def family(self) -> str | None:
        """The measures to which an accepted level applies, or None if this one has no usual level."""
        return MEASURES[self.measure].family
