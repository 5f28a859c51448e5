"""OpenTelemetry's API and SDK for logs. Version 1.46 has renamed their modules, and warns about the old names."""

from contextvars import ContextVar
from importlib.util import find_spec
from typing import TYPE_CHECKING

if TYPE_CHECKING or find_spec("opentelemetry.logs") is None:
    from opentelemetry import _logs as api
    from opentelemetry._logs import SeverityNumber, get_logger
    from opentelemetry.sdk._logs import LoggerProvider, LogRecordProcessor, ReadWriteLogRecord
    from opentelemetry.sdk._logs.export import BatchLogRecordProcessor, SimpleLogRecordProcessor
else:
    from opentelemetry import logs as api
    from opentelemetry.logs import SeverityNumber, get_logger
    from opentelemetry.sdk.logs import LoggerProvider, LogRecordProcessor, ReadWriteLogRecord
    from opentelemetry.sdk.logs.export import BatchLogRecordProcessor, SimpleLogRecordProcessor

__all__ = [
    "BatchLogRecordProcessor",
    "LogRecordProcessor",
    "LoggerProvider",
    "ReadWriteLogRecord",
    "SeverityNumber",
    "SimpleLogRecordProcessor",
    "api",
    "get_logger",
    "is_exporting",
]

# Records that are logged during an export are dropped, because they would cause the next one.
is_exporting = ContextVar("is_exporting", default=False)
