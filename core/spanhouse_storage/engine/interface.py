"""Interface that the embedded ClickHouse engine and a ClickHouse server have in common."""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from clickhouse_connect.driver.client import Client

from spanhouse_storage.cluster.layout import Layout

type Settings = Mapping[str, str | int | float]

OTLP_PROTO = Path(__file__).parents[1] / "schema" / "otlp.proto"


@dataclass(frozen=True, slots=True)
class Signal:
    """A kind of OTLP data, traces, metrics or logs.

    name: spanhouse-native converts the data with its function `convert_NAME`.
    """

    name: str


TRACES = Signal("traces")
METRICS = Signal("metrics")
LOGS = Signal("logs")


class Engine(Protocol):
    """Interface of a ClickHouse engine, either embedded in this process or on a server."""

    layout: Layout

    def client(self, settings: Settings | None = None) -> Client:
        """Open a ClickHouse client, which can run one statement at a time. settings: apply to all its statements."""

    def fit(self, settings: Settings) -> Settings:
        """Return the settings of a statement, with limits and hints that the engine allows its user."""

    def require(self, settings: Settings) -> None:
        """Raise StoreError, which names the settings, unless the engine allows its user all of them."""

    def protobuf(self, message: str) -> Settings:
        """Return the settings for the format `Protobuf`. message: name of the protobuf message in otlp.proto."""

    def insert_block(self, client: Client, table: str, block: bytes, token: str) -> None:
        """Insert one block in the format `Native`. Repetitions with the same table and token have no effect."""

    def close(self) -> None:
        """Release the resources of the engine. All clients must be closed before."""
