"""Application of privacy rules to serialized requests."""

from __future__ import annotations

from typing import NamedTuple

from spanhouse_collector.privacy.messages import MessageCensor
from spanhouse_collector.privacy.rules import Hits, Rules
from spanhouse_collector.signals import OtlpSignal


class Rewritten(NamedTuple):
    """A request after the rules. has_fewer_items: whether spans, records or points were dropped or merged."""

    body: bytes
    hits: Hits
    has_fewer_items: bool


class Rewriter:
    """Applies a list of rules to valid requests. Thread-safe."""

    def __init__(self, rules: Rules) -> None:
        self.rules = rules

    def rewrite(self, signal: OtlpSignal, body: bytes) -> Rewritten:
        censor = MessageCensor(self.rules)
        request = signal.request_type.FromString(body)
        censor.request(request)
        return Rewritten(request.SerializeToString(), censor.hits, censor.has_fewer_items)
