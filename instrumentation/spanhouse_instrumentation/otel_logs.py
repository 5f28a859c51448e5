"""OpenTelemetry's API and SDK for logs. Version 1.46 has renamed their modules, and warns about the old names."""

from contextvars import ContextVar
from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING or find_spec("opentelemetry.logs") is None:
    from opentelemetry._logs import SeverityNumber, get_logger, set_logger_provider
    from opentelemetry.sdk._logs import LoggerProvider, LogRecordProcessor, ReadWriteLogRecord
    from opentelemetry.sdk._logs.export import BatchLogRecordProcessor
else:
    from opentelemetry.logs import SeverityNumber, get_logger, set_logger_provider
    from opentelemetry.sdk.logs import LoggerProvider, LogRecordProcessor, ReadWriteLogRecord
    from opentelemetry.sdk.logs.export import BatchLogRecordProcessor

__all__ = [
    "BatchLogRecordProcessor",
    "LogRecordProcessor",
    "LoggerProvider",
    "ReadWriteLogRecord",
    "SeverityNumber",
    "get_logger",
    "is_exporting",
    "load_log_encoder",
    "set_logger_provider",
]

# Records that are logged during an export are dropped, because they would cause the next one.
is_exporting = ContextVar("is_exporting", default=False)


def load_log_encoder() -> Any:
    """Import the function that converts log records to an OTLP request."""
    package = "opentelemetry.exporter.otlp.proto.common"
    module = f"{package}.log_encoder" if find_spec(f"{package}.log_encoder") else f"{package}._log_encoder"
    return import_module(module).encode_logs
