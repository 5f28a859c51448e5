"""Trace context in messages between programs that do not use HTTP, such as datagrams, streams and websockets."""

from spanhouse_instrumentation.peers.carrier import extract, inject
from spanhouse_instrumentation.peers.channel import Arrival, Channel, Trust
from spanhouse_instrumentation.peers.clock import ClockOffset, clock_offset
from spanhouse_instrumentation.peers.datagram import split, wrap
from spanhouse_instrumentation.peers.frame import read_frame, receive_frame, send_frame, write_frame
from spanhouse_instrumentation.peers.hop import Hop
from spanhouse_instrumentation.peers.metrics import ConnectionMetrics, DhtMetrics
from spanhouse_instrumentation.peers.websocket import handle_messages, send_message

__all__ = [
    "Arrival",
    "Channel",
    "ClockOffset",
    "ConnectionMetrics",
    "DhtMetrics",
    "Hop",
    "Trust",
    "clock_offset",
    "extract",
    "handle_messages",
    "inject",
    "read_frame",
    "receive_frame",
    "send_frame",
    "send_message",
    "split",
    "wrap",
    "write_frame",
]
