"""Application of privacy rules to the alerts that other programs send."""

import json
from collections.abc import Mapping

from opentelemetry.proto.common.v1.common_pb2 import AnyValue, KeyValue

from spanhouse_collector.privacy.actions import create_hash
from spanhouse_collector.privacy.credential_mask import CredentialMask
from spanhouse_collector.privacy.messages import MessageCensor
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.privacy.repeats import mask_repeats, select_texts

_ID_LABEL = "privacy_id"
_ROUTING_LABELS = ("alertname", "severity")  # a rule for `*` must not keep an alert from its receivers

type Texts = Mapping[str, str]


def censor_alert(
    policy: PrivacyPolicy, tenant: str, labels: Texts, annotations: Texts, url: str
) -> tuple[Texts, Texts, str]:
    """Return the labels, annotations and generator URL of an alert after a tenant's rules for attributes."""
    if not (steps := policy.steps(tenant)):
        return labels, annotations, url
    key = policy.common_key  # all servers that can receive an alert must give it the same labels
    censors = [step if isinstance(step, CredentialMask) else MessageCensor(step.rules, key.read()) for step in steps]
    new_labels = _censor(censors, labels)
    new_labels |= {name: policy.scrub(tenant, labels[name]) for name in _ROUTING_LABELS if name in labels}
    if new_labels != labels:
        # Labels identify an alert. If those of two became equal, the end of one would resolve the other.
        new_labels[_ID_LABEL] = create_hash(key.read())(json.dumps(sorted(labels.items())))
    # The templates of annotations usually repeat the values of labels.
    removed = select_texts(value for name, value in labels.items() if new_labels.get(name) != value)
    new_annotations = {name: mask_repeats(text, removed) for name, text in _censor(censors, annotations).items()}
    return new_labels, new_annotations, url and _censor(censors, {"generatorURL": url}).get("generatorURL", "")


def _censor(censors: list[MessageCensor | CredentialMask], texts: Texts) -> dict[str, str]:
    attributes = [KeyValue(key=name, value=AnyValue(string_value=text)) for name, text in texts.items()]
    for censor in censors:
        attributes = [attribute for attribute in attributes if censor.attribute(attribute)]
    return {attribute.key: attribute.value.string_value for attribute in attributes}
