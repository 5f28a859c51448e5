"""Conversion of records to and from JSON."""

import json
import logging
from collections.abc import Iterable, Mapping, Set
from dataclasses import fields, is_dataclass

import numpy as np
from pydantic import BaseModel, TypeAdapter, ValidationError

from spanhouse_alerting.records.record import Record

logger = logging.getLogger(__name__)


def encode_record(record: Record) -> str:
    """Return a record as ASCII text. Unlike strict JSON, it can contain `NaN`, `Infinity` and lone surrogates."""
    return json.dumps(record, default=_json_value, separators=(",", ":"))


def encode_key(key: str) -> str:
    """Escape lone surrogates, which UTF-8 cannot encode. Different keys stay different."""
    return key.replace("\\", "\\\\").encode(errors="backslashreplace").decode()


class RecordDecoder:
    """Decoder that tolerates what newer versions write: it ignores unknown fields, and skips unreadable records."""

    def __init__(self, record_types: Iterable[type[Record]]) -> None:
        self._types = {record_type.kind: record_type for record_type in record_types}
        self._adapters: dict[str, TypeAdapter[Record]] = {}
        self._reported_kinds: set[str] = set()

    def decode(self, kind: str, body: str) -> Record | None:
        if kind not in self._types or not body:  # a deletion has emptied it
            return None
        if kind not in self._adapters:
            self._adapters[kind] = TypeAdapter(self._types[kind])
        try:
            return self._adapters[kind].validate_python(json.loads(body))
        except (ValidationError, json.JSONDecodeError) as error:
            if kind not in self._reported_kinds:
                self._reported_kinds.add(kind)
                # The values are left out, because those of a receiver are secret.
                reason = (
                    error.errors(include_url=False, include_input=False)
                    if isinstance(error, ValidationError)
                    else error
                )
                logger.warning("cannot read a stored record of the kind %s, ignoring such records: %s", kind, reason)
            return None


def _json_value(value: object) -> object:
    if is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in fields(value) if field.init}
    if isinstance(value, BaseModel):
        return value.model_dump(exclude_defaults=True)
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, Set):
        return list(value)
    if isinstance(value, np.generic):
        return value.item()
    raise TypeError(f"a record cannot contain a value of the type {type(value).__name__}")
