"""Servers on loopback for checks, and a function that runs one attempt."""

import asyncio
import socket
import socketserver
import ssl
import threading
from contextlib import contextmanager, suppress

import pytest
from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.probe import probe
from spanhouse_agent.checks.resolver import Resolver
from spanhouse_agent.checks.targets import Targets

from tests.support.polling import MAX_SECONDS


def new_attempt(type, target, *, resolver=None, targets=(), traceparent="", **keys):
    check = Check.parse({"name": "shop", "type": type, "target": target, "timeout_ms": MAX_SECONDS * 1000} | keys)
    return Attempt(check, resolver or Resolver(Targets(targets)), traceparent)


def attempt(type, target, **keys):
    result = new_attempt(type, target, **keys)
    asyncio.run(probe(result))
    return result


def cause(result):
    return result.failure and (result.failure.type, result.failure.message)


def fake_dns(monkeypatch, records):
    """Resolve only the given names. A record is a list of addresses, or a function that returns one."""

    def getaddrinfo(host, *_, **__):
        if (record := records.get(host.decode())) is None:
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return [(0, 0, 0, "", (address, 0)) for address in (record() if callable(record) else record)]

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)


@contextmanager
def serving(handler, host="127.0.0.1", certificate=None, cipher=None):
    """Serve with a handler class of socketserver or http.server, and provide the port."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    if certificate:
        certificate.configure_cert(context)
    if cipher:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers(cipher)

    class Server(socketserver.ThreadingTCPServer):
        address_family = socket.AF_INET6 if ":" in host else socket.AF_INET

        def finish_request(self, request, address):
            with suppress(OSError), context.wrap_socket(request, server_side=True) if certificate else request as sock:
                handler(sock, address, self)

    require_address(host)
    with Server((host, 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


def replying(*parts, reads_first=True, stays=False):
    """Return a handler that sends fixed bytes. stays: whether it leaves closing the connection to the client."""

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            if reads_first:
                self.request.recv(65536)
            for part in parts:
                self.request.sendall(part)
            while stays and self.request.recv(65536):
                pass

    return Handler


@contextmanager
def closed_port(host="127.0.0.1", port=0):
    """Reserve a port that refuses connections."""
    require_address(host)
    with socket.socket() as sock:
        sock.bind((host, port))
        yield sock.getsockname()[1]


def require_address(host):
    """Skip the test if it cannot listen on an address. Of 127.0.0.0/8, macOS has only 127.0.0.1."""
    if host.startswith("127.") and host != "127.0.0.1":
        try:
            socket.create_server((host, 0)).close()
        except OSError:
            pytest.skip(f"this machine does not have the address {host}")


def has_ipv6():
    with suppress(OSError), socket.create_server(("::1", 0), family=socket.AF_INET6):
        return True
    return False
