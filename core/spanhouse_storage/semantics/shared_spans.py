"""Ids for the server side of spans whose client side has the same id, as Zipkin allows and OTLP does not."""

import hashlib

SERVER_ID_PREFIX = b"\x5e\x7b\xe7"
"""Start of each derived id. Readers recognize such a span by it, without reading its attributes."""


def derive_server_id(shared_id: bytes, service: str, start: int) -> bytes:
    """Return the id of the server side. Several servers may answer one client, so it also depends on the server."""
    return SERVER_ID_PREFIX + hashlib.blake2b(b"%b%d %b" % (shared_id, start, service.encode()), digest_size=5).digest()
