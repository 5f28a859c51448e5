"""Small files of JSON in the directory of the embedded engine. The store must also open without them."""

import logging
from pathlib import Path

from pydantic import TypeAdapter
from spanhouse_runtime.durable_files import write_durably

logger = logging.getLogger(__name__)


def read_json[T](path: Path, content_type: type[T]) -> T | None:
    """Return the content of a file, or None if it is missing or damaged."""
    try:
        text = path.read_bytes()
        return TypeAdapter(content_type).validate_json(text)
    except FileNotFoundError:
        return None
    except OSError, ValueError:
        logger.warning("%s is damaged or cannot be read, continuing without it", path)
        return None


def write_json[T](path: Path, content_type: type[T], content: T) -> None:
    """Replace a file. An error is only logged, because the disk may be full."""
    try:
        write_durably(path, [TypeAdapter(content_type).dump_json(content)])
    except OSError as error:
        logger.warning("cannot write %s, continuing without it: %s", path, error.strerror)
