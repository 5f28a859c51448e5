"""Privacy rules for log records."""

from __future__ import annotations

from spanhouse_instrumentation.errors import suppress_errors
from spanhouse_instrumentation.otel_logs import LogRecordProcessor, ReadWriteLogRecord
from spanhouse_instrumentation.privacy.actions import mask, scrub
from spanhouse_instrumentation.privacy.censor import Censor, censor_attributes
from spanhouse_instrumentation.privacy.rules import Rule, Rules

_SECRET_KEYS = (
    "*[Pp]assword",
    "*[Ss]ecret",
    "*[Tt]oken",
    "*api[_-]key",
    "*api[Kk]ey",
    "*[Aa]uthorization",
    "*[Cc]ookie",
)


class CensoringLogProcessor(LogRecordProcessor):
    """A log processor that applies the privacy rules to the body and the attributes of each log record.

    Only processors that are added after this one get the changed records. The body is treated as the attribute
    `body`, and the members of a mapping as `body.NAME`. scrub_messages: whether to replace secrets in bodies and
    attributes even without a rule.
    """

    def __init__(self, censor: Censor, *, scrub_messages: bool = False) -> None:
        # Secrets go first, because another rule could cut them in two.
        rules = [Rule("scrub", ("*",), scrub), Rule("mask", _SECRET_KEYS, mask)]
        defaults = [Rules(rules)] if scrub_messages else []
        self._censor = censor
        self._censors = (*defaults, censor)

    @suppress_errors(default=None)
    def on_emit(self, log_record: ReadWriteLogRecord) -> None:
        record = log_record.log_record
        if isinstance(record.body, str):
            record.body = self._censor.text(record.body)
        for censor in self._censors:
            if record.body is not None:
                record.body = censor.attribute("body", record.body)
            if record.attributes:
                record.attributes = censor_attributes(censor, record.attributes)

    def shutdown(self, timeout_millis: float = 30_000) -> None:
        pass

    def force_flush(self, timeout_millis: int = 30_000) -> bool:
        return True
