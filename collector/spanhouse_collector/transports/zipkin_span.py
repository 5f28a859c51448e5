"""Data model of a span in Zipkin's JSON format, version 2. Invalid fields are left out and counted."""

import math
from collections.abc import Sequence
from typing import Annotated, Any, Literal

from pydantic import (
    BaseModel,
    BeforeValidator,
    Field,
    ValidationError,
    ValidationInfo,
    ValidatorFunctionWrapHandler,
    WrapValidator,
)
from spanhouse_runtime.units import MICROSECOND_NS

from spanhouse_collector.transports.json_value_encoders import add_repair, to_text
from spanhouse_collector.transports.zipkin_records import Header

_MAX_TIME = (1 << 63) // MICROSECOND_NS


def _none_if_invalid(value: Any, validate: ValidatorFunctionWrapHandler, info: ValidationInfo[Any]) -> Any:
    try:
        return validate(value)
    except ValidationError:
        add_repair(info.context, str(info.field_name), value)
        return None


def _convert_tags(tags: Any, info: ValidationInfo[Any]) -> Any:
    """Convert keys and values to text, because some clients send numbers. PHP writes an empty map as a list."""
    if isinstance(tags, dict):
        return {to_text(key, info.context): to_text(value, info.context) for key, value in tags.items()}
    return tags or {}


def _round_down(value: Any) -> Any:
    """Round a number of microseconds down to an integer, because some clients send fractions."""
    return int(value) if isinstance(value, float) and math.isfinite(value) else value


_Lenient = WrapValidator(_none_if_invalid)
_Text = Annotated[str, BeforeValidator(lambda value, info: to_text(value, info.context))]
_Microseconds = Annotated[int, Field(ge=0, lt=_MAX_TIME), BeforeValidator(_round_down)]


class Endpoint(BaseModel, defer_build=True):
    serviceName: _Text | None = None
    ipv4: _Text | None = None
    ipv6: _Text | None = None
    port: Annotated[Annotated[int, Field(ge=0, le=65535)] | None, _Lenient] = None


class Annotation(BaseModel, defer_build=True):
    timestamp: _Microseconds
    value: _Text


class ZipkinSpan(BaseModel, defer_build=True):
    """A span in Zipkin's format. Ids are hexadecimal, times are in microseconds since 1970. Invalid fields are None."""

    traceId: Annotated[Annotated[str, Field(pattern="^[0-9a-fA-F]{1,32}$")] | None, _Lenient] = None
    id: Annotated[Annotated[str, Field(pattern="^[0-9a-fA-F]{1,16}$")] | None, _Lenient] = None
    parentId: Annotated[Annotated[str, Field(pattern="^[0-9a-fA-F]{0,16}$")] | None, _Lenient] = None
    name: _Text | None = None
    kind: Annotated[
        Literal["CLIENT", "SERVER", "PRODUCER", "CONSUMER"] | None,
        BeforeValidator(lambda value: value.strip().upper() or None if isinstance(value, str) else value),
        _Lenient,
    ] = None
    timestamp: Annotated[_Microseconds | None, _Lenient] = None
    duration: Annotated[_Microseconds | None, _Lenient] = None
    shared: Annotated[bool | None, _Lenient] = None
    localEndpoint: Annotated[Endpoint | None, _Lenient] = None
    remoteEndpoint: Annotated[Endpoint | None, _Lenient] = None
    annotations: Annotated[list[Annotated[Annotation | None, _Lenient]] | None, _Lenient] = None
    tags: Annotated[dict[str, str] | None, BeforeValidator(_convert_tags), _Lenient] = None

    @property
    def service(self) -> str:
        """The name of the service that created the span, or an empty text."""
        return (self.localEndpoint and self.localEndpoint.serviceName) or ""

    @property
    def peer(self) -> str:
        """The name of the service, database or broker at the other end, or an empty text."""
        return (self.remoteEndpoint and self.remoteEndpoint.serviceName) or ""

    @property
    def header(self) -> Header:
        local = self.localEndpoint
        address = (local.ipv4 or "", local.ipv6 or "", local.port or 0) if local else ("", "", 0)
        is_shared = bool(self.shared) and self.kind != "CLIENT"
        return Header(self.service, *address, self.kind or "", is_shared, self.timestamp or 0, self.duration or 0)

    @property
    def events(self) -> list[Annotation]:
        return [annotation for annotation in self.annotations or () if annotation]

    @property
    def start(self) -> int:
        """The start time in microseconds since 1970, by default that of the first annotation."""
        return self.timestamp or min((event.timestamp for event in self.events), default=0)


def merge_records(records: Sequence[ZipkinSpan]) -> ZipkinSpan:
    """Combine the records of one span. The first value of a field counts, but the last value of a tag."""
    fields: dict[str, Any] = {name: _first(records, name) for name in ZipkinSpan.model_fields}
    for name in ("localEndpoint", "remoteEndpoint"):
        endpoints = [endpoint for record in records if (endpoint := getattr(record, name))]
        fields[name] = Endpoint.model_construct(**{field: _first(endpoints, field) for field in Endpoint.model_fields})
    fields["tags"] = {key: value for record in records for key, value in (record.tags or {}).items()}
    events = {(event.timestamp, event.value): event for record in records for event in record.events}
    fields["annotations"] = [events[key] for key in sorted(events)]
    return ZipkinSpan.model_construct(**fields)


def _first(models: Sequence[BaseModel], field: str) -> Any:
    return next((value for model in models if (value := getattr(model, field))), None)
