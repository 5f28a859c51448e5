"""The step of the receiver that applies each tenant's privacy rules to valid requests."""

import hmac
import re
from dataclasses import replace
from typing import TYPE_CHECKING

from spanhouse_collector.internal_telemetry.metrics import CollectorMetrics
from spanhouse_collector.privacy.credentials import mask_credentials
from spanhouse_collector.privacy.rewriting import Rewriter
from spanhouse_collector.signals import METRICS, Arrival, OtlpSignal
from spanhouse_collector.validation.request import ValidRequest

if TYPE_CHECKING:
    from spanhouse_collector.privacy.policy import PrivacyPolicy
    from spanhouse_collector.privacy.rules import Hits

_MAX_LABELS = 1000
_SUFFIX = re.compile(rb"~[0-9a-f]{16}")
# Messages quote requests with `repr`, which never puts a plain word in double quotes, as their own examples do.
_QUOTATION = re.compile(r"""(?P<example>"\w+")|(?<![A-Za-z])b?['"].*|(?<=the first is ).*""", re.DOTALL)


class PrivacyStage:
    def __init__(self, policy: PrivacyPolicy | None, metrics: CollectorMetrics) -> None:
        self._policy = policy
        self._metrics = metrics
        self._labels: set[tuple[str, str, str]] = set()
        if policy and policy.key:
            self._report_key(policy.key)

    @property
    def has_rules(self) -> bool:
        return self._policy is not None and self._policy.has_rules

    def apply(self, signal: OtlpSignal, tenant: str, request: ValidRequest, arrival: Arrival) -> ValidRequest:
        """Return a request after the rules. Items that they drop count neither as accepted nor as rejected."""
        rewriters = self._policy.steps(tenant, is_metrics=signal is METRICS) if self._policy else ()
        if not rewriters:
            return request
        parts = []
        for body, result in request.parts:
            for rewriter in rewriters:
                body, hits, has_fewer_items = rewriter.rewrite(signal, body)
                self._count(tenant, hits)
                has_keyed_suffixes = hits and signal is METRICS and isinstance(rewriter, Rewriter)
                if self._policy and has_keyed_suffixes and _SUFFIX.search(body):
                    self._report_key(self._policy.suffix_key.read())
                if has_fewer_items:
                    result = signal.validate(body, arrival)
            parts.append((body if result.items else b"", result))
        accepted = sum(result.items - result.rejected for _, result in parts)
        return ValidRequest(parts, replace(request.total, items=accepted + request.total.rejected))

    def without_quotations(self, message: str) -> str:
        """Cut a message about an invalid request where it quotes it, because no rule has seen that text."""
        if not self.has_rules:
            return mask_credentials(message) if self._policy and self._policy.masks_credentials else message
        return _QUOTATION.sub(lambda match: match["example"] or "[hidden by privacy rules]", message)

    def _report_key(self, key: bytes) -> None:
        """Publish the fingerprint of a key in use, so that an alert fires if collectors have different ones."""
        self._metrics.privacy_key.set(1 + int.from_bytes(hmac.digest(key, b"fingerprint", "sha256")[:3]))

    def _count(self, tenant: str, hits: Hits) -> None:
        for (origin, action), count in hits.items():
            labels = (self._metrics.tenants.label(tenant), origin, action)
            if len(self._labels) < _MAX_LABELS:
                self._labels.add(labels)
            self._metrics.privacy_hits.labels(*(labels if labels in self._labels else ("other", "other", action))).inc(
                count
            )
