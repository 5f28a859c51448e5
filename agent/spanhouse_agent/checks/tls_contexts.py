"""TLS contexts, with authorities and client certificates. Checks with equal settings share one."""

from __future__ import annotations

import asyncio
import os
import ssl
import tempfile
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from spanhouse_agent.checks.check import Check
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.files import insert_secrets, regular_file, unreadable

_LEGACY_SERVER_CONNECT = 0x4  # The module `ssl` names this option only from Python 3.12.
_MAX_CONTEXTS = 256


class _Settings(NamedTuple):
    """The settings by which TLS contexts are cached.

    identity: the client's certificate and key, with references to files.
    """

    verify: bool
    ca_file: str
    identity: str
    is_http2: bool


_loader = ThreadPoolExecutor(1, "authorities")
_contexts: dict[_Settings, tuple[object, Future[ssl.SSLContext]]] = {}


async def tls_context(check: Check, *, is_anonymous: bool) -> ssl.SSLContext:
    """Return a shared context. Without `verify`, the authorities only tell which certificates of a chain matter."""
    identity = "" if is_anonymous else f"{check.client_certificate}\n{check.client_key}".strip()
    settings = _Settings(check.verify, check.ca_file, identity, check.type == "grpc")
    try:
        return await _shared_context(settings)
    except Failure:
        if check.verify:
            raise
        return await _shared_context(settings._replace(ca_file=""))


async def _shared_context(settings: _Settings) -> ssl.SSLContext:
    """Return a context. Loading authorities is slow, so a thread does it, and again only if a file changes."""
    ca_file, identity = settings.ca_file, insert_secrets(settings.identity)
    try:
        version = regular_file(ca_file).st_mtime_ns if ca_file else 0, identity
        loaded_version, loading = _contexts.pop(settings, (None, None))
        if loading is None or loaded_version != version or (loading.done() and loading.exception()):
            loading = _loader.submit(_load_context, settings, identity)
        _contexts[settings] = version, loading
        if len(_contexts) > _MAX_CONTEXTS:
            del _contexts[next(iter(_contexts))]
        if not loading.done():
            # A cancelled check must neither cancel the loading for the others, nor leave its error for the log.
            await asyncio.shield(asyncio.gather(asyncio.wrap_future(loading), return_exceptions=True))
        return loading.result()
    except ssl.SSLError:
        raise Failure("file", f"{ca_file} contains no certificate in PEM format") from None
    except OSError as error:
        raise unreadable(ca_file, error) from None


def _load_context(settings: _Settings, identity: str) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN  # `ca_file` may contain an intermediate authority.
    # Python's own list lacks ciphers that curl and browsers offer. Short keys matter only if the server is verified.
    context.set_ciphers("DEFAULT" if settings.verify else "DEFAULT:@SECLEVEL=0")
    if not settings.verify:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        # Old devices lack secure renegotiation, which protects nothing if the server is not verified.
        context.options |= _LEGACY_SERVER_CONNECT
    if settings.is_http2:
        context.set_alpn_protocols(["h2"])
    if identity:
        _load_identity(context, identity)
    if settings.ca_file:
        context.load_verify_locations(settings.ca_file)
    else:
        context.load_default_certs()
    return context


def _load_identity(context: ssl.SSLContext, identity: str) -> None:
    try:
        with _private_file() as path:  # The module `ssl` reads keys only from files.
            path.write_text(f"{identity}\n", "ascii", errors="replace")
            context.load_cert_chain(path, password="")  # Without a password, OpenSSL would ask on the terminal.
    except ssl.SSLError:
        message = "the client certificate and key must be in PEM format, belong together, and have no password"
        raise Failure("invalid", message) from None
    except OSError as error:
        raise Failure("resources", f"the agent cannot load the client certificate: {error.strerror}") from None


@contextmanager
def _private_file() -> Iterator[Path]:
    """Provide an empty file that only the agent can read. On Linux, it is never on a disk."""
    if hasattr(os, "memfd_create"):
        with os.fdopen(os.memfd_create("key")) as file:
            yield Path(f"/proc/self/fd/{file.fileno()}")
    else:
        with tempfile.TemporaryDirectory() as directory:
            yield Path(directory, "key")
