"""Application of privacy rules to serialized requests, by spanhouse-native."""

from typing import NamedTuple

from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue
from opentelemetry.proto.logs.v1.logs_pb2 import LogRecord
from opentelemetry.proto.metrics.v1.metrics_pb2 import Metric
lazy from spanhouse_native import PrivacyRewriter

from spanhouse_collector.exporter.canonical import canonicalize_request
from spanhouse_collector.privacy.geo import GeoFile
from spanhouse_collector.privacy.messages import MessageCensor
from spanhouse_collector.privacy.rules import Hits, Rules, Steps, masks_repeats
from spanhouse_collector.privacy.schema import list_fields
from spanhouse_collector.privacy.series import merge_points
from spanhouse_collector.privacy.suffix_key import SuffixKey
from spanhouse_collector.signals import METRICS, OtlpSignal

_TYPE_INDEXES = {name: index for index, name in enumerate(list_fields())}
_ITEM_ACTIONS = ("drop_spans", "drop_logs", "drop_metrics")

type _Counters = dict[tuple[str, str], int]
type _Step = tuple[str, int, int, bool, bool]


class Rewritten(NamedTuple):
    """A request after the rules. has_fewer_items: whether spans, records or points were dropped or merged."""

    body: bytes
    hits: Hits
    has_fewer_items: bool


class Rewriter:
    """Applies a list of rules to valid requests. Thread-safe. Without a `geo_file`, the action `geo` only drops."""

    def __init__(self, rules: Rules, suffix_key: SuffixKey | None = None, geo_file: GeoFile | None = None) -> None:
        self.rules = rules
        self._geo_file = geo_file if rules.has_geo_rules else None
        self._suffix_key = suffix_key or SuffixKey()
        self._idle: list[tuple[PrivacyRewriter, _Counters]] = []  # each has a cache that only one thread can use

    def rewrite(self, signal: OtlpSignal, body: bytes) -> Rewritten:
        """Return a request after the rules. Raises ValueError if they cannot be applied, so that it is refused."""
        try:
            return self._rewrite(signal, body)
        except ValueError:  # the module refuses some encodings that no library writes
            return self._rewrite(signal, canonicalize_request(signal, body))

    def _rewrite(self, signal: OtlpSignal, body: bytes) -> Rewritten:
        locate = self._geo_file.locate if self._geo_file else None
        key = self._suffix_key.read()
        request_type = _TYPE_INDEXES[signal.request_type.DESCRIPTOR.name]
        try:
            rewriter, counters = self._idle.pop()
        except IndexError:
            counters = {}
            rewriter = _NativeCensor(self.rules, key, counters).create_rewriter()
        censor = _NativeCensor(self.rules, key, counters)
        try:
            body, counts = rewriter.rewrite(request_type, body, censor, key, signal is METRICS, locate)
            censor.hits.update({name: count for name, count in zip(counters, counts, strict=False) if count})
        finally:
            self._idle.append((rewriter, counters))
        has_dropped = any(action in _ITEM_ACTIONS for _, action in censor.hits)
        return Rewritten(body, censor.hits, censor.has_merged_points or has_dropped)


class _NativeCensor(MessageCensor):
    """Describes rules to the native module, and handles the values that it passes back. counters: numbers of hits."""

    def __init__(self, rules: Rules, suffix_key: bytes, counters: _Counters) -> None:
        super().__init__(rules, suffix_key)
        self._counters = counters
        self.has_merged_points = False

    def create_rewriter(self) -> PrivacyRewriter:
        types = []
        for name, fields in list_fields().items():
            descriptions = []
            for _, number, wire_type, is_repeated, kind, target in fields:
                steps = self._describe(self.rules.for_text(target)) if kind == "text" else []
                descriptions.append((number, wire_type, is_repeated, kind, _TYPE_INDEXES.get(target, 0), target, steps))
            types.append((name, descriptions))
        item_rules = [
            (rule.action, self._describe((rule,))[0][2], list(rule.conditions.items()))
            for rule in self.rules.rules
            if rule.conditions
        ]
        key = next((rule.key for rule in self.rules.rules if rule.key), b"")
        return PrivacyRewriter(types, item_rules, key, bool(self.rules.scrubbing), self.rules.has_member_rules)

    def describe_steps(self, key: str, in_body: bool) -> list[_Step]:
        steps = self.rules.for_attribute(key, in_body)
        return self._describe(steps, masks_repeats(key, steps))

    def rewrite_attribute(self, data: bytes, is_label: bool, is_of_call: bool) -> bytes | None:
        attribute = KeyValue.FromString(data)
        attribute.DiscardUnknownFields()
        return attribute.SerializeToString() if self.attribute(attribute, is_label, is_of_call) else None

    def rewrite_body(self, data: bytes) -> bytes | None:
        body = AnyValue.FromString(data)
        body.DiscardUnknownFields()
        return body.SerializeToString() if self.body(body) else None

    def mask_repeats_serialized(self, original: bytes, rewritten: bytes) -> bytes:
        record = LogRecord.FromString(rewritten)
        self._mask_repeats(record, self._list_personal_texts(LogRecord.FromString(original)))
        return record.SerializeToString()

    def merge_serialized(self, data: bytes) -> bytes:
        metric = Metric.FromString(data)
        self.has_merged_points |= merge_points(metric)
        return metric.SerializeToString()

    def _describe(self, steps: Steps, is_hidden_in_message: bool = False) -> list[_Step]:
        descriptions = []
        for rule in steps:
            counter = self._counters.setdefault((rule.origin, rule.action), len(self._counters))
            descriptions.append((rule.action, rule.length or rule.rank, counter, rule.is_preset, is_hidden_in_message))
        return descriptions
