"""A DNS server on loopback, for UDP and TCP."""

import socketserver
import threading
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field

import dns.message
import dns.name
import dns.rcode
import dns.rdatatype
import dns.rrset


@dataclass
class DnsServer:
    """records: lists of values by name and type, which a test may change. losses: datagrams that it will ignore.

    authority: the name, type and values of each set of records in that section of all responses.
    """

    records: dict
    port: int = 0
    rcode: int = dns.rcode.NOERROR
    losses: int = 0
    has_edns: bool = True
    authority: list = field(default_factory=list)
    transports: list = field(default_factory=list)

    @property
    def address(self):
        return f"127.0.0.1:{self.port}"

    def answer(self, wire, transport):
        self.transports.append(transport)
        query = dns.message.from_wire(wire)
        response, question = dns.message.make_response(query), query.question[0]
        name, record_type = question.name.to_text(omit_final_dot=True).lower(), dns.rdatatype.to_text(question.rdtype)
        if query.opt and not self.has_edns:
            return wire[:2] + bytes([0x80, dns.rcode.FORMERR]) + bytes(8)
        response.authority.extend(_record_set(*records) for records in self.authority)
        while record_type != "CNAME" and (alias := self.records.get((name, "CNAME"))):
            response.answer.append(_record_set(name, "CNAME", alias))
            name = alias[0].lower().removesuffix(".")
        if values := self.records.get((name, record_type)):
            response.answer.append(_record_set(name, record_type, values))
        exists = any(name == known for known, _ in list(self.records))
        response.set_rcode(self.rcode or (dns.rcode.NOERROR if exists else dns.rcode.NXDOMAIN))
        if transport == "tcp":
            return response.to_wire(max_size=65_535, prepend_length=True)
        return response.to_wire(max_size=query.payload, prefer_truncation=True)


@contextmanager
def dns_server(records, host="127.0.0.1", port=0):
    """Serve records such as `{("shop.example", "A"): ["192.0.2.1"]}`. Use `address` as the check's `name_server`."""
    state = DnsServer(dict(records))

    class Datagrams(socketserver.BaseRequestHandler):
        def handle(self):
            wire, sock = self.request
            if state.losses:
                state.losses -= 1
            else:
                sock.sendto(state.answer(wire, "udp"), self.client_address)

    class Stream(socketserver.StreamRequestHandler):
        def handle(self):
            self.wfile.write(state.answer(self.rfile.read(int.from_bytes(self.rfile.read(2))), "tcp"))

    with ExitStack() as stack:
        udp = None
        while udp is None:  # The port that is free for TCP may be taken for UDP.
            tcp = stack.enter_context(socketserver.TCPServer((host, port), Stream))
            with suppress(OSError):
                udp = stack.enter_context(socketserver.UDPServer(tcp.server_address, Datagrams))
        for server in (tcp, udp):
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            stack.callback(server.shutdown)
        state.port = tcp.server_address[1]
        yield state


def _record_set(name, record_type, values):
    owner = dns.name.from_text(name)
    return dns.rrset.from_text_list(owner, 60, "IN", record_type, values, origin=dns.name.root, relativize=False)
