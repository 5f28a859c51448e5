"""An outage of ClickHouse while credentials are required: are spans of known senders lost, or users signed out?

OpenTelemetry's SDK sends spans over gRPC and HTTP with a token, and a user reads with a session.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import secrets
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Mapping
from contextlib import ExitStack, closing, contextmanager
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TypeVar
from urllib.parse import urlsplit

from opentelemetry.exporter.otlp.proto.grpc.trace_exporter import OTLPSpanExporter as GrpcExporter
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter as HttpExporter
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor
from spanhouse_access.administration import Administration
from spanhouse_access.config import AccessConfig
from spanhouse_access.directory import Directory
from spanhouse_access.identity import OWNER_GRANTS, Identity
from spanhouse_access.roles import Grants
from spanhouse_access.sessions import Sessions
from spanhouse_access.tokens import create_secret
from spanhouse_storage import ServerConfig, Store, StoreConfig, open_store

from benchmarks.processes import data_directory, wait_for
from benchmarks.spanhouse_process import run_spanhouse
from tests.clickhouse_front.process import running_front
from tests.support.command import http_request
from tests.support.ports import free_port

T = TypeVar("T")

_TENANT = "outage"
_OWNER = Identity("owner", "owner", grants=OWNER_GRANTS)
_SPANS_PER_ROUND = 10
_ROUND_SECONDS = 1.0


@dataclass(frozen=True)
class Result:
    """user_statuses, unknown_token_statuses: HTTP responses during the outage."""

    spans_sent: int
    spans_stored: int
    user_statuses: dict[int, int]
    unknown_token_statuses: dict[int, int]
    is_signed_in_afterwards: bool


class Database:
    """A ClickHouse server that can be stopped and started again."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._process = ExitStack()
        self.url = f"http://127.0.0.1:{free_port()}"
        self.flags = (f"--store={self.url}", "--store-database=default")
        self.start()

    def start(self) -> None:
        self._process.enter_context(running_front(self._path, port=urlsplit(self.url).port or 0))

    def close(self) -> None:
        self._process.close()

    def connect(self) -> closing[Store]:
        return closing(open_store(StoreConfig(engine=ServerConfig(url=self.url, database="default"))))

    def administer(self, change: Callable[[Administration, Sessions], Awaitable[T]]) -> T:
        """Change users or tokens as another process does, so that the server learns it only from the store."""
        with self.connect() as store:
            directory = Directory(store, AccessConfig())

            async def run() -> T:
                return await change(Administration(directory, _OWNER), Sessions(directory))

            return asyncio.run(run())


def run(database: Database, addresses: Mapping[str, str], seconds: float) -> Result:
    """Stop the database of a server for some seconds. addresses: those of the server, by option."""
    token, session = database.administer(_create_credentials)
    cookie = {"Cookie": f"spanhouse_session_{addresses['http'].rpartition(':')[2]}={session}"}

    def read() -> int:
        return http_request(addresses["http"], "GET", "/api/v1/services", headers=cookie)[0]

    def send_with_unknown_token() -> int:
        headers = {"Authorization": f"Bearer {create_secret()}", "Content-Type": "application/json"}
        return http_request(addresses["otlp_http"], "POST", "/v1/traces", b"{}", headers)[0]

    users: Counter[int] = Counter()
    strangers: Counter[int] = Counter()
    with _application(addresses, token) as send_spans:
        sent = send_spans()
        database.close()
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            sent += send_spans()
            users[read()] += 1
            strangers[send_with_unknown_token()] += 1
            time.sleep(_ROUND_SECONDS)
        database.start()
        sent += send_spans()
    stored = _count_stored_spans(database, addresses["http"])
    wait_for(lambda: read() < 500, "the store", interval=0.2)
    return Result(sent, stored, dict(users), dict(strangers), read() == 200)


async def _create_credentials(administration: Administration, sessions: Sessions) -> tuple[str, str]:
    token = await administration.add_token("application", Grants.parse([f"sender@{_TENANT}"]))
    invitation = await administration.add_user("alice", Grants.parse([f"viewer@{_TENANT}"]))
    return token, (await sessions.accept_invitation(invitation, secrets.token_urlsafe(), "127.0.0.1")).secret


@contextmanager
def _application(addresses: Mapping[str, str], token: str) -> Iterator[Callable[[], int]]:
    """Yield a function that exports spans over gRPC and HTTP, and returns their number."""
    headers = {"authorization": f"Bearer {token}"}
    exporters = (
        GrpcExporter(f"http://{addresses['otlp_grpc']}", headers=headers, timeout=60),
        HttpExporter(f"http://{addresses['otlp_http']}/v1/traces", headers=headers, timeout=60),
    )
    providers = [TracerProvider(shutdown_on_exit=False) for _ in exporters]

    def send_spans() -> int:
        for provider in providers:
            for _ in range(_SPANS_PER_ROUND):
                provider.get_tracer("outage").start_span("work").end()
            provider.force_flush()
        return _SPANS_PER_ROUND * len(providers)

    with ExitStack() as stack:
        for provider, exporter in zip(providers, exporters, strict=True):
            provider.add_span_processor(BatchSpanProcessor(exporter))
            stack.callback(provider.shutdown)
        yield send_spans


def _count_stored_spans(database: Database, address: str) -> int:
    token = database.administer(lambda owner, _: owner.add_token("operator", Grants.parse(["viewer"])))

    def is_log_empty() -> bool:
        status, body = http_request(address, "GET", "/api/v1/status", headers={"Authorization": f"Bearer {token}"})
        if status >= 500:  # the store is busy with the backlog
            return False
        spans = json.loads(body)["ingest"]["spans"]
        return bool(spans["stored"] >= sum(spans["accepted"].values()))

    wait_for(is_log_empty, "the log to be stored", interval=0.2)
    with database.connect() as store:
        (row,) = store.rows("SELECT count() AS spans FROM spans_v2 WHERE tenant = {t:String}", {"t": _TENANT})
    return int(row["spans"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=10, help="duration of the outage")
    minutes = parser.parse_args().minutes
    with (
        data_directory() as root,
        closing(Database(root)) as database,
        run_spanhouse(*database.flags, "--access=required", "--sender-access=required", "--no-alerting") as server,
    ):
        print(json.dumps(asdict(run(database, server.addresses, minutes * 60))))


if __name__ == "__main__":
    main()
