"""Configuration of the query service."""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from spanhouse_storage import Retention


@dataclass(frozen=True, slots=True, kw_only=True)
class QueryConfig:
    """Options of the query service.

    otlp_http, otlp_grpc: addresses to which applications send data. The plain web page shows them. Empty without a
        receiver. is_otlp_local: whether other machines cannot reach `otlp_http`.
    public_otlp_url: the URL at which applications reach a receiver, or empty if none is configured.
    senders_need_credentials: whether they need a token or a key.
    lookback: maximum number of minutes between the client span and the server span of a call that is matched during a
        query. It must equal the lookback of the rollup, which stores matched calls. Otherwise the service map changes
        when a minute is rolled up.
    retention, max_data_size: how long and how much data is stored, as configured in the collector.
    has_sql_tool: whether MCP offers SQL.
    computed_metrics: the gauges that other packages add to PromQL, by name. They have no stored samples. Each function
        takes a `RequestContext`, a `Selector` and `Steps`, and returns a `Matrix`.
    """

    otlp_http: str = ""
    otlp_grpc: str = ""
    public_otlp_url: str = ""
    is_otlp_local: bool = True
    senders_need_credentials: bool = False
    lookback: int = 15
    retention: Retention = field(default_factory=Retention)
    max_data_size: int | None = None
    has_sql_tool: bool = False
    computed_metrics: Mapping[str, Callable[..., Awaitable[Any]]] = field(default_factory=dict, hash=False)
