"""The check `ping`: ICMP echo, over IPv4 and IPv6."""

from __future__ import annotations

import asyncio
import os
import socket
import struct
import sys
from contextlib import suppress

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import Connection, open_first, parse_endpoint, socket_address
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.targets import Address

_REQUEST_TYPES, _REPLY_TYPES = {4: 8, 6: 128}, {4: 0, 6: 129}
_HEADER = struct.Struct("!BBH2sH")
_RESEND_SECONDS = 1


async def check_ping(attempt: Attempt) -> None:
    attempt.peer, _ = parse_endpoint(attempt.check.target, 0)
    attempt.begin("resolve")
    addresses = await attempt.resolver.resolve(attempt.peer)
    attempt.begin("processing")
    (await open_first(addresses, _ping)).close()


def may_ping() -> bool:
    """Return whether the agent has the permission to ping. This sends nothing."""
    try:
        _open_socket(4).close()
    except Failure:
        return False
    except OSError:  # such as a lack of file descriptors, which the check reports itself
        pass
    return True


async def _ping(address: Address) -> socket.socket:
    """Send a request each second until one is answered."""
    sock = _open_socket(address.version)
    try:
        sock.setblocking(False)
        sock.connect(socket_address(address, 0))
        connection, token = Connection(sock), os.urandom(16)
        # Only the datagram sockets of Linux remove the header of IPv4.
        has_ip_header = address.version == 4 and (sock.type == socket.SOCK_RAW or sys.platform != "linux")
        sequence = 0
        while True:
            sequence = (sequence + 1) % 0x10000
            await connection.send(_echo_request(address, token, sequence))
            with suppress(TimeoutError):
                async with asyncio.timeout(_RESEND_SECONDS):
                    while True:  # A raw socket receives all ICMP messages from the address.
                        packet = await connection.receive()
                        message = packet[(packet[0] & 0x0F) * 4 :] if has_ip_header else packet
                        if message[_HEADER.size :] == token and message[0] == _REPLY_TYPES[address.version]:
                            return sock
    except BaseException:
        sock.close()
        raise


def _open_socket(ip_version: int) -> socket.socket:
    family = socket.AF_INET if ip_version == 4 else socket.AF_INET6
    protocol = socket.IPPROTO_ICMP if ip_version == 4 else socket.IPPROTO_ICMPV6
    with suppress(OSError):
        return socket.socket(family, socket.SOCK_DGRAM, protocol)
    try:
        return socket.socket(family, socket.SOCK_RAW, protocol)
    except PermissionError:
        raise Failure(
            "permission", "the agent may not ping: add its group to net.ipv4.ping_group_range, or give it CAP_NET_RAW"
        ) from None


def _echo_request(address: Address, token: bytes, sequence: int) -> bytes:
    """Build a request. Its id is new for each attempt, because firewalls remember their verdict for an id."""
    kind, identifier = _REQUEST_TYPES[address.version], token[:2]
    # The Internet checksum is the negated remainder by 0xFFFF. For IPv6, the kernel replaces it.
    checksum = -int.from_bytes(_HEADER.pack(kind, 0, 0, identifier, sequence) + token) % 0xFFFF
    return _HEADER.pack(kind, 0, checksum, identifier, sequence) + token
