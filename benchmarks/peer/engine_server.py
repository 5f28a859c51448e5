"""`python -m benchmarks.peer.engine_server --path DIRECTORY`: serve the engine over ClickHouse's HTTP interface.

Implements only what an exporter needs, with little CPU time. POST inserts the body with the statement in `query`, GET
returns the result of `query`. Bodies are kept in memory, not on disk. The server prints its URL when it is ready, and
stops on SIGTERM.
"""

from __future__ import annotations

import argparse
import queue
import re
import signal
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from importlib.resources import files
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import chdb

_MEMORY_LIMIT = 1_000_000_000
_CONNECTIONS = 4
_INSERT = re.compile(r"\s*(INSERT INTO .*?) FORMAT (\w+)\s*$", re.DOTALL | re.IGNORECASE)


class Server(ThreadingHTTPServer):
    daemon_threads = True

    def __init__(self, path: Path) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.connections: queue.SimpleQueue[Any] = queue.SimpleQueue()
        for number in range(_CONNECTIONS):
            connection = chdb.connect(f"{path}?max_server_memory_usage={_MEMORY_LIMIT}")
            if number == 0:
                _create_tables(connection)
            connection.query("USE otel", "TabSeparated")
            self.connections.put(connection)

    @contextmanager
    def connection(self) -> Iterator[Any]:
        """Reserve a connection to the engine."""
        connection = self.connections.get()
        try:
            yield connection
        finally:
            self.connections.put(connection)

    def close(self) -> None:
        self.server_close()
        for _ in range(_CONNECTIONS):
            self.connections.get().close()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Server

    def do_GET(self) -> None:
        self._respond(lambda connection, sql: connection.query(sql, "TabSeparated").bytes() or b"")

    def do_POST(self) -> None:
        with tempfile.NamedTemporaryFile(dir="/dev/shm") as file:  # some builds of Python lack os.memfd_create
            file.writelines(self._read_body())
            file.flush()
            self._respond(lambda connection, sql: _insert(connection, sql, file.name))

    def _read_body(self) -> Iterator[bytes]:
        if (size := self.headers["content-length"]) is not None:
            yield self.rfile.read(int(size))
            return
        while chunk_size := int(self.rfile.readline(), 16):
            yield self.rfile.read(chunk_size)
            self.rfile.readline()
        self.rfile.readline()

    def _respond(self, execute: Callable[[Any, str], bytes]) -> None:
        sql = parse_qs(urlsplit(self.path).query).get("query", ["SELECT 1"])[0]
        try:
            with self.server.connection() as connection:
                status, body = 200, execute(connection, sql)
        except Exception as error:  # the client receives all errors of the engine
            status, body = 500, str(error).encode()
            print(error, file=sys.stderr)
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: Any) -> None:
        """Do not log requests."""


def _insert(connection: Any, sql: str, source: str) -> bytes:
    match = _INSERT.match(sql)
    if match is None:
        raise ValueError(f"expected INSERT INTO … FORMAT …, got: {sql}")
    connection.query(f"{match[1]} FROM INFILE '{source}' COMPRESSION 'none' FORMAT {match[2]}", "TabSeparated")
    return b""


def _create_tables(connection: Any) -> None:
    for statement in (files(__package__) / "otel_traces.sql").read_text("utf-8").split(";\n"):
        if statement.strip():
            connection.query(statement, "TabSeparated")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--path", type=Path, required=True, help="data directory of the engine")
    server = Server(parser.parse_args().path)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with suppress(KeyboardInterrupt):
        print(f"http://127.0.0.1:{server.server_port}", flush=True)
        server.serve_forever()
    server.close()


if __name__ == "__main__":
    main()
