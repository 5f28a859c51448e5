"""The check `dns`. It uses the messages of dnspython, but not its resolver, which would ignore `targets`.

It follows the aliases in the answer, uses no search domains, and does not validate DNSSEC. A referral to other servers,
or an unresolved alias, fails the check. The `NS` records of a delegation count as an answer.
"""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Iterable
from contextlib import closing, suppress
from functools import partial
from ipaddress import ip_address

import dns.exception
import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.rdata
import dns.rdatatype
import dns.resolver
import dns.tokenizer
from dns.rdtypes.txtbase import TXTBase

from spanhouse_agent.checks.attempt import Attempt
from spanhouse_agent.checks.connection import (
    Connection,
    format_endpoint,
    open_first,
    open_stream,
    parse_endpoint,
    socket_address,
    wait_until_ready,
)
from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.targets import Address, ascii_name, parse_address

_RESOLV_CONF = "/etc/resolv.conf"
_PORT = 53
_RESEND_SECONDS = 1
_MAX_DATAGRAM_BYTES = 1232  # larger ones may be fragmented
_QUOTED_CHARACTERS = 300
_CONCLUSIVE_CODES = (dns.rcode.NOERROR, dns.rcode.NXDOMAIN)


async def check_dns(attempt: Attempt) -> None:
    check = attempt.check
    address = parse_address(check.target)
    try:
        name = address.reverse_pointer if address else ascii_name(check.target)
        query = dns.message.make_query(name, check.record, use_edns=0, payload=_MAX_DATAGRAM_BYTES)
        exact = {_parse_record(check.record, text) for text in check.expect.records or ()}
        included = {_parse_record(check.record, text) for text in check.expect.records_include}
    except dns.exception.DNSException as error:
        raise Failure("invalid", f"the name or an expected {check.record} record is not valid: {error}") from None
    try:
        records = _read_records(attempt, await _exchange(attempt, query))
    except dns.exception.DNSException:
        raise Failure("protocol", f"the response of {attempt.peer} is not a valid answer to the query") from None
    subject = f"the {check.record} records of {check.target} are {_describe(records)}"
    if check.expect.records is not None and records != exact:
        raise Failure("content", f"{subject}, expected {_describe(exact)}")
    if missing := included - records:
        raise Failure("content", f"{subject}, without {_describe(missing)}")


async def _exchange(attempt: Attempt, query: dns.message.Message) -> dns.message.Message:
    """Ask the name servers. Like a resolver, go on to the next one of the host if one answers with an error."""
    attempt.begin("resolve")
    addresses, port = await _find_servers(attempt)
    attempt.begin("processing")
    address, response = await _ask(attempt, query, addresses, port)
    with suppress(OSError, Failure):  # If no other server can be reached, the error is the result.
        while response.rcode() not in _CONCLUSIVE_CODES and not attempt.check.name_server:
            addresses = [other for other in addresses if other.packed != address.packed]
            if not addresses:
                break
            attempt.peer = ", ".join(map(str, addresses))
            address, response = await _ask(attempt, query, addresses, port)
    attempt.peer = format_endpoint(str(address), port)
    return response


async def _ask(
    attempt: Attempt, query: dns.message.Message, addresses: list[Address], port: int
) -> tuple[Address, dns.message.Message]:
    """Return the first server that answers over UDP, and its response, which comes over TCP if it is large."""
    with await open_first(addresses, partial(_send_until_answered, query.to_wire(), port)) as sock:
        address, datagram = ip_address(sock.getpeername()[0]), sock.recv(65_535)
    attempt.peer = format_endpoint(str(address), port)
    try:
        response = dns.message.from_wire(datagram, raise_on_truncation=True)
    except dns.message.Truncated:
        with closing(Connection(await open_stream(address, port))) as connection:
            await connection.send(query.to_wire(prepend_length=True))
            size = int.from_bytes(await connection.read_exactly(2))
            response = dns.message.from_wire(await connection.read_exactly(size))
    if not query.is_response(response):
        raise dns.exception.FormError
    if query.opt and response.rcode() in (dns.rcode.FORMERR, dns.rcode.NOTIMP):  # It may lack EDNS (RFC 6891, 6.2.2).
        plain_query = dns.message.make_query(query.question[0].name, attempt.check.record)
        return await _ask(attempt, plain_query, [address], port)
    return address, response


async def _find_servers(attempt: Attempt) -> tuple[list[Address], int]:
    """Return the allowed addresses of the check's name server, or else of those of the agent's host."""
    if attempt.check.name_server:
        host, port = parse_endpoint(attempt.check.name_server, _PORT)
        attempt.peer = format_endpoint(host, port)
        return await attempt.resolver.resolve(host, is_name_server=True), port
    try:
        hosts = [str(server) for server in dns.resolver.Resolver(_RESOLV_CONF).nameservers]
    except (dns.exception.DNSException, ValueError):
        raise Failure("file", f"{_RESOLV_CONF} names no valid name server; set `name_server`") from None
    attempt.peer = ", ".join(hosts)
    addresses = []
    for host in hosts:
        with suppress(Failure):
            addresses += await attempt.resolver.resolve(host, is_name_server=True)
    if not addresses:
        raise Failure("not_allowed", f"the name servers of the agent's host ({attempt.peer}) are not in its `targets`")
    return addresses, _PORT


async def _send_until_answered(query: bytes, port: int, address: Address) -> socket.socket:
    """Return a socket on which an answer is waiting."""
    sock = socket.socket(socket.AF_INET if address.version == 4 else socket.AF_INET6, socket.SOCK_DGRAM)
    try:
        sock.setblocking(False)
        sock.connect(socket_address(address, port))
        while True:
            sock.send(query)
            with suppress(TimeoutError, BlockingIOError):
                async with asyncio.timeout(_RESEND_SECONDS):
                    await wait_until_ready(sock, is_write=False)
                sock.recv(1, socket.MSG_PEEK)  # raises if the port is closed
                return sock
    except BaseException:
        sock.close()
        raise


def _read_records(attempt: Attempt, response: dns.message.Message) -> set[str]:
    """Return the records of the check's type, at the end of a chain of aliases."""
    check, code = attempt.check, response.rcode()
    if code not in _CONCLUSIVE_CODES or not isinstance(response, dns.message.QueryMessage):
        raise Failure("dns", f"{attempt.peer} answers {dns.rcode.to_text(code)} for {check.target}")
    chain = response.resolve_chaining()
    if chain.answer:
        return set(map(_format_record, chain.answer))
    subject = f"{check.target} is an alias of {chain.canonical_name}, which" if chain.cnames else check.target
    authority = {records.rdtype: records for records in response.authority}
    # Without an SOA record, an empty answer may only mean that another server has the name (RFC 2308, 2.2).
    if code == dns.rcode.NOERROR and dns.rdatatype.SOA not in authority:
        if chain.cnames and not response.flags & dns.flags.RA:
            raise Failure("dns", f"{subject} {attempt.peer} does not resolve; check the alias with `record: CNAME`")
        if (referral := authority.get(dns.rdatatype.NS)) and not response.flags & dns.flags.AA:
            servers = set(map(_format_record, referral))
            if check.record == "NS" and referral.name == chain.canonical_name:
                return servers
            raise Failure("dns", f"{subject} is not served by {attempt.peer}; it refers to {_describe(servers)}")
    if check.expect.records is not None and not check.expect.records:
        return set()
    problem = "does not exist" if code == dns.rcode.NXDOMAIN else f"has no {check.record} record"
    raise Failure("dns", f"{subject} {problem}, according to {attempt.peer}")


def _parse_text(text: str) -> str:
    """Join the quoted strings of a TXT record, which may have any length here. Any other text stands for itself."""
    if text.startswith('"'):
        with suppress(dns.exception.DNSException):
            tokens = dns.tokenizer.Tokenizer(text).get_remaining()
            return b"".join(token.unescape_to_bytes().value for token in tokens).decode(errors="replace")
    return text


def _parse_record(record_type: str, text: str) -> str:
    if record_type == "TXT":
        return _parse_text(text)
    return _format_record(dns.rdata.from_text("IN", record_type, text, origin=dns.name.root, relativize=False))


def _format_record(record: dns.rdata.Rdata) -> str:
    """Return a text that is equal for equal records. Long TXT records are split into strings, which readers join."""
    if isinstance(record, TXTBase):
        return b"".join(record.strings).decode(errors="replace")
    canonical = record.to_digestable()  # with names in lower case
    return dns.rdata.from_wire(record.rdclass, record.rdtype, canonical, 0, len(canonical)).to_text()


def _describe(records: Iterable[str]) -> str:
    text = ", ".join(map(repr, sorted(records))) or "none"
    return text if len(text) <= _QUOTED_CHARACTERS else f"{text[:_QUOTED_CHARACTERS]}…"
