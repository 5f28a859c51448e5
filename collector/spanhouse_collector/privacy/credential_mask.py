"""Masking of the credentials in OTLP requests and received alerts. The native module finds where some may be."""

import re
from collections.abc import Callable, Sequence
from functools import cache, lru_cache
from itertools import pairwise
from typing import Any

from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue
lazy from spanhouse_native import SuspectFinder

from spanhouse_collector.exporter.canonical import canonicalize_request
from spanhouse_collector.privacy.actions import create_hash
from spanhouse_collector.privacy.credentials import (
    KEYWORDS,
    SUSPECT,
    TOKEN,
    is_credential,
    is_credential_in_text,
    mask_credentials,
)
from spanhouse_collector.privacy.messages import NODE_KEYS, read_value, write_value
from spanhouse_collector.privacy.rewriting import Rewritten
from spanhouse_collector.privacy.rules import CHECK_KEYS, Hits, Rules
from spanhouse_collector.privacy.schema import list_fields
from spanhouse_collector.privacy.suffix_key import SuffixKey
from spanhouse_collector.privacy.values import COLOR, Members
from spanhouse_collector.signals import METRICS, OtlpSignal

_TYPES = list(list_fields())
_FIELDS = [{field.number: field for field in fields} for fields in list_fields().values()]
_MAX_CACHED_BYTES = 1024
_MAX_PREFIX = 256  # characters of a map's name that are repeated in those of its members
_HASH = re.compile("[0-9a-f]{16}")


class CredentialMask:
    """Masks credentials. Thread-safe.

    key: of the suffixes that keep series apart.
    rules: those that have been applied before, whose hashes stay. covers: selects attributes and texts by name.
    """

    def __init__(self, key: SuffixKey, rules: Sequence[Rules] = (), covers: Callable[[str], bool] = bool) -> None:
        self._key = key
        self._rules = rules
        self._covers = covers
        self._mask_short_field = lru_cache(maxsize=1024)(self._mask_field)  # most statements and labels are repeated

    def rewrite(self, signal: OtlpSignal, body: bytes) -> Rewritten:
        """Return a valid request without credentials."""
        hits = Hits()

        def replace(message_type: int, number: int, content: bytes) -> bytes:
            mask_field = self._mask_short_field if len(content) <= _MAX_CACHED_BYTES else self._mask_field
            result = mask_field(message_type, number, content, signal is METRICS)
            if result != content:
                hits["credentials", "mask"] += 1
            return result

        request_type = _TYPES.index(signal.request_type.DESCRIPTOR.name)
        try:
            body = _create_finder().replace(request_type, body, replace)
        except ValueError:  # the module refuses some encodings that no library writes
            body = _create_finder().replace(request_type, canonicalize_request(signal, body), replace)
        return Rewritten(body, hits, has_fewer_items=False)

    def attribute(self, attribute: Any, is_label: bool = False) -> bool:
        """Change a `KeyValue`, and return that it stays. is_label: it identifies a series."""
        write_value(attribute.value, self._mask(attribute.key, read_value(attribute.value), is_label))
        attribute.key = mask_credentials(attribute.key)
        return True

    def _mask(self, key: str, value: Any, is_label: bool = False) -> Any:
        if key in CHECK_KEYS or not self._covers(key):
            return value
        # The label `secret` has the name of one, as in `kube_secret_info`.
        result = self._value("k8s.secret" if is_label and key == "secret" else key, value)
        if not (is_label or key in NODE_KEYS) or result is value or result == value:
            return result
        suffix = f"~{create_hash(self._key.read())(value)}"
        if isinstance(result, Members):
            return Members((*result, ("~", suffix)))
        if isinstance(result, list):
            return [*result, suffix]
        return result + (suffix.encode() if isinstance(result, bytes) else suffix)

    def _mask_field(self, message_type: int, number: int, content: bytes, has_series: bool) -> bytes:
        field = _FIELDS[message_type].get(number)
        if field is None or field.wire_type != 2:  # nothing reads it
            return b""
        if field.kind == "text":
            is_label = has_series and field.target in ("metric:name", "scope:name", "scope:version")
            return str(self._mask(field.target, content.decode(), is_label)).encode()
        if field.kind == "body":
            body = AnyValue.FromString(content)
            write_value(body, self._mask("body", read_value(body)))
            return body.SerializeToString()
        if field.kind == "attributes":
            attribute = KeyValue.FromString(content)
            attribute.DiscardUnknownFields()
            self.attribute(attribute, is_label=has_series and _TYPES[message_type] != "Exemplar")
            return attribute.SerializeToString()
        return content

    def _value(self, name: str, value: Any) -> Any:
        if isinstance(value, Members):
            # In {name: DB_PASSWORD, value: …}, one member names the other.
            label = next((item for key, item in value if key in ("name", "key") and isinstance(item, str)), "")
            members = ((key, TOKEN if _is_secret_value(label, key, item) else item) for key, item in value)
            return Members(
                (mask_credentials(key), self._value(f"{name[-_MAX_PREFIX:]}.{key}", item)) for key, item in members
            )
        if isinstance(value, list):
            items = [self._value(name, item) for item in value]
            for index, (option, item) in enumerate(pairwise(value), 1):
                if _is_secret_argument(option, item):
                    items[index] = TOKEN
            return items
        if isinstance(value, bytes):
            return self._text(name, value.decode("latin-1")).encode("latin-1")
        if type(value) is int:
            return TOKEN if is_credential(name, str(value)) else value
        return self._text(name, value) if isinstance(value, str) else value

    def _text(self, name: str, text: str) -> str:
        if is_credential(name, text):
            return text if self._is_hash(name, text) else TOKEN
        # Ingest removes the colors between a name and its value. A query by itself lacks its question mark.
        prefix = "?" if name.endswith(("url.query", "url_query")) else ""
        plain_text = prefix + COLOR.sub("", text)
        masked = mask_credentials(plain_text, self._is_hash)
        return text if masked == plain_text else masked.removeprefix(prefix)

    def _is_hash(self, name: str, text: str) -> bool:
        steps = (rule for rules in self._rules for rule in rules.for_attribute(name.removeprefix("body."), True))
        return bool(_HASH.fullmatch(text)) and any(rule.action == "hash" for rule in steps)


def _is_option(item: Any) -> bool:
    return isinstance(item, str) and item.startswith("--") and not item.startswith("--no-") and "=" not in item


def _is_secret_argument(option: Any, item: Any) -> bool:
    return _is_option(option) and isinstance(item, str) and item[:1] != "-" and is_credential_in_text(option, item)


def _is_secret_value(label: str, key: str, item: Any) -> bool:
    return key == "value" and isinstance(item, str) and is_credential(label, item)


@cache
def _create_finder() -> SuspectFinder:
    children = [
        {number: _TYPES.index(field.target) for number, field in fields.items() if field.kind == "message"}
        for fields in _FIELDS
    ]
    return SuspectFinder(children, KEYWORDS, SUSPECT)
