"""Configuration of log output to standard error, as text or JSON."""

import json
import logging
import sys
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any, TextIO

from spanhouse_server.terminal import escape_control_characters

# These libraries also report their errors to their callers, which log them.
_LIBRARIES = ("clickhouse_connect", "mcp", "opentelemetry", "urllib3")
_RECORD_ATTRIBUTES = {*vars(logging.makeLogRecord({})), "message", "asctime", "taskName", "color_message"}


def configure_logging(level: str, log_format: str) -> None:
    """Configure log output. level: minimum severity of messages. log_format: `text` or `json`."""
    handler = _Handler(sys.stderr)
    handler.setFormatter(JsonFormatter() if log_format == "json" else TextFormatter())
    logging.basicConfig(level=level.upper(), handlers=[handler], force=True)
    if level != "debug":
        logging.getLogger("uvicorn").setLevel(logging.WARNING)
        for library in _LIBRARIES:
            logging.getLogger(library).setLevel(logging.CRITICAL)


def scrub_log(scrub: Callable[[str], str]) -> None:
    """Pass all further log output, with its fields and stack traces, through a function."""
    for handler in logging.getLogger().handlers:
        if isinstance(handler, _Handler):
            handler.scrub = scrub


class _Handler(logging.StreamHandler[TextIO]):
    scrub: Callable[[str], str] = str

    def format(self, record: logging.LogRecord) -> str:
        return self.scrub(super().format(record))


class TextFormatter(logging.Formatter):
    """Formats messages as `2026-01-31T09:00:00.123Z INFO ready http=127.0.0.1:8080`, followed by a stack trace."""

    def format(self, record: logging.LogRecord) -> str:
        fields = "".join(f" {name}={_quote(value)}" for name, value in _extra_fields(record).items())
        message = escape_control_characters(record.getMessage())
        line = f"{_format_time(record)} {record.levelname} {message}{fields}"
        if not record.exc_info:
            return line
        return f"{line}\n{escape_control_characters(self.formatException(record.exc_info), keep_newlines=True)}"


class JsonFormatter(logging.Formatter):
    """Formats log messages as JSON objects with `time`, `level`, `logger`, `message`, extra fields and `exception`."""

    def format(self, record: logging.LogRecord) -> str:
        document = {
            "time": _format_time(record),
            "level": record.levelname.lower(),
            "logger": record.name,
            "message": record.getMessage(),
            **_extra_fields(record),
        }
        if record.exc_info:
            document["exception"] = self.formatException(record.exc_info)
        return escape_control_characters(json.dumps(document, default=str, ensure_ascii=False))


def _format_time(record: logging.LogRecord) -> str:
    return datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def _extra_fields(record: logging.LogRecord) -> dict[str, Any]:
    return {name: value for name, value in vars(record).items() if name not in _RECORD_ATTRIBUTES}


def _quote(value: object) -> str:
    text = str(value)
    is_plain = text and text == escape_control_characters(text) and not any(char in text for char in ' "=')
    return text if is_plain else escape_control_characters(json.dumps(text, ensure_ascii=False))
