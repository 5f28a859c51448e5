"""Type of the option for rate limits by tenant, such as `*=5MiB/s,20000spans/s acme=50MiB/s beta=unlimited`."""

import re
from dataclasses import dataclass

from spanhouse_runtime.units import format_size, parse_size

from spanhouse_server.configuration.option_types import OptionType

_UNLIMITED = "unlimited"
_ALL_OTHERS = "*"
_ITEMS = re.compile(r"([0-9]{1,12})\s*(spans|points|records)/s")
_BYTES = re.compile(r"([0-9].*)/s")


@dataclass(frozen=True, slots=True)
class TenantRate:
    """Limits on what a tenant may send per second; None is unlimited. `*` stands for all tenants without their own."""

    tenant: str
    bytes: int | None = None
    spans: int | None = None
    points: int | None = None
    records: int | None = None

    def __str__(self) -> str:
        limits = [] if self.bytes is None else [f"{format_size(self.bytes)}/s"]
        limits += [] if self.spans is None else [f"{self.spans}spans/s"]
        limits += [] if self.points is None else [f"{self.points}points/s"]
        limits += [] if self.records is None else [f"{self.records}records/s"]
        return f"{self.tenant}={','.join(limits) or _UNLIMITED}"


def _parse_rates(text: str) -> tuple[TenantRate, ...]:
    rates = tuple(_parse_rate(*entry.partition("=")[::2]) for entry in text.split())
    if len({rate.tenant for rate in rates}) < len(rates):
        raise ValueError("a tenant is named twice")
    return rates


def _parse_rate(tenant: str, text: str) -> TenantRate:
    from spanhouse_storage.tenant import tenant_of  # the package imports the ClickHouse driver

    if tenant != _ALL_OTHERS and (not tenant or tenant_of(tenant) != tenant):
        raise ValueError("not a tenant")
    if text == _UNLIMITED:
        return TenantRate(tenant)
    limits: dict[str, int] = {}
    for part in text.split(","):
        unit, limit = _parse_limit(part)
        if unit in limits or not limit:
            raise ValueError("not a rate")
        limits[unit] = limit
    return TenantRate(tenant, **limits)


def _parse_limit(text: str) -> tuple[str, int]:
    if match := _ITEMS.fullmatch(text):
        return match[2], int(match[1])
    if match := _BYTES.fullmatch(text):
        return "bytes", parse_size(match[1])
    raise ValueError("not a rate")


TENANT_RATES = OptionType(
    "RATES",
    "TENANT=RATE separated by spaces, where TENANT is a tenant or * and RATE is unlimited, or limits separated by "
    "commas: a size and /s, a number and spans/s, points/s or records/s; such as *=5MiB/s,20000spans/s acme=50MiB/s",
    _parse_rates,
    lambda value: " ".join(map(str, value)),
)
