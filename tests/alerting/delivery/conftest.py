import socket
import ssl

import pytest
import trustme
from spanhouse_alerting.delivery import exchange

from tests.alerting.delivery.recipients import http_recipient
from tests.support.polling import MAX_SECONDS


@pytest.fixture(autouse=True)
def without_time_limit(monkeypatch):
    monkeypatch.setattr(exchange, "TIMEOUT_SECONDS", MAX_SECONDS)


@pytest.fixture(autouse=True)
def only_loopback(monkeypatch):
    """Keep a mistake in a test from reaching the default address of a real service."""
    resolve = socket.getaddrinfo

    def resolve_loopback(host, *arguments, **options):
        assert host == "127.0.0.1"
        return resolve(host, *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", resolve_loopback)


@pytest.fixture
def server():
    with http_recipient() as recipient:
        yield recipient


@pytest.fixture(scope="module")
def authority():
    return trustme.CA()


@pytest.fixture
def trusted(authority):
    return {"ca": authority.cert_pem.bytes().decode()}


@pytest.fixture
def server_tls(authority):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("127.0.0.1", "recipient.test").configure_cert(context)
    return context
