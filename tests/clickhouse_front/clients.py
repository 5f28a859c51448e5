"""Clients for the tests of this package."""

import urllib.error
import urllib.request
from typing import Any
from urllib.parse import urlsplit

import clickhouse_connect
from clickhouse_connect.driver.client import Client

# Runs for minutes in constant memory.
ENDLESS_QUERY = "SELECT count() FROM numbers(1000000000000) WHERE sipHash64(number) = 1"


def connect(url: str, **options: Any) -> Client:
    """Open the driver's HTTP client, without a session so that threads may share it."""
    address = urlsplit(url)
    options = {"autogenerate_session_id": False, **options}
    return clickhouse_connect.get_client(interface="http", host=address.hostname, port=address.port, **options)


def count_running(client: Client, marker: str) -> int:
    """Count the running queries whose text contains `marker`."""
    texts = client.query("SELECT query FROM system.processes").result_rows
    return sum(marker in text for (text,) in texts)


def get(url: str, headers: dict[str, str] | None = None) -> tuple[int, str, dict[str, str]]:
    """Send a GET request, and return status, body and headers with names in lower case."""
    try:
        response = urllib.request.urlopen(urllib.request.Request(url, headers=headers or {}))
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return response.status, response.read().decode(), {k.lower(): v for k, v in response.headers.items()}
