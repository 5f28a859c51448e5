"""Search for attributes that look personal, by their names and by their values."""

import glob
import ipaddress
import json
import re
from collections.abc import Sequence
from functools import cache, lru_cache

from pydantic import Field
from spanhouse_collector.privacy.actions import MASK
from spanhouse_collector.privacy.mistakes import describe_mistake
from spanhouse_collector.privacy.rewriting import Rewriter
from spanhouse_collector.privacy.scrubbing import scrub_text
from spanhouse_query.http_api.answers import Answer
from spanhouse_storage.semantics.service_names import find_service

from spanhouse_server.privacy.preview import excerpt
from spanhouse_server.privacy.sample import Item, Place

# The last words of a name, what they suggest, and the fitting action.
_NAMES = (
    ("password|passwd|secret|token|cookies?|authorization|api ?key", "a secret", "drop"),
    ("e ?mail( address)?|(tele)?phone( number)?|street|postal code", "contact details", "drop"),
    ("(first|last|full|given|family) ?name|birth ?(date|day)|date of birth|ssn", "details of a person", "drop"),
    ("iban|card number|credit card", "payment details", "drop"),
    ("(user|enduser|customer|session) ?(pseudo )?(id|name|hash)|remote user", "the id of a person", "hash"),
    ("(client|remote|real|source) (ip|addr|address)|forwarded for", "the address of a client", "ip_prefix"),
)
_SECRETS = {"[mail]": "an email address", "[card]": "a card number", "[token]": "a token", "[password]": "a password"}
_URL_WITH_QUERY = re.compile(r"(?:https?:/)?/[^\s?]*\?[^\s=]*=")
_NETWORK = re.compile(r"[0-9.]+/24|[0-9a-f:]+/48")
_MACHINES = ("server.", "host.", "k8s.", "net.host.", "network.local.")


class PersonalAttribute(Answer):
    """An attribute, or another text such as `body`, that looks personal."""

    place: Place
    name: str
    reason: str
    example: str = Field(description="A part of a value.")
    count: int = Field(description="Items of the sample in which it looks personal.")
    services: list[str] = Field(description="The services of these items.")
    rule: str = Field(description="A line of YAML that protects it.")
    is_covered: bool = Field(description="Whether the rules in force change or remove all these values in new data.")


def find_personal(items: Sequence[Item], rewriters: Sequence[Rewriter], has_key: bool) -> list[PersonalAttribute]:
    """Return the findings, first those that the rules leave. has_key: whether the action `hash` can be used."""
    findings: dict[tuple[Place, str], PersonalAttribute] = {}
    judge = cache(_judge)  # most values repeat. A lasting cache would keep personal data.
    for item in items:
        rewritten = item.rewrite(rewriters)
        values = remaining = item.list_values()
        if rewritten != item:
            remaining = rewritten.list_values() if rewritten else {}
        service = find_service({name: texts[0] for (place, name), texts in values.items() if place == "resource"})
        for (place, name), texts in values.items():
            suspects = [(text, verdict) for text in texts if (verdict := judge(name, text))]
            if not suspects:
                continue
            if (place, name) not in findings:
                text, (reason, action) = suspects[0]
                findings[place, name] = PersonalAttribute(
                    place=place,
                    name=name,
                    reason=reason,
                    example=excerpt(text, scrub_text(text)),
                    count=0,
                    services=[],
                    rule=_format_rule("drop" if action == "hash" and not has_key else action, name),
                    is_covered=True,
                )
            finding = findings[place, name]
            finding.count += 1
            finding.services = sorted({*finding.services, service})
            finding.is_covered &= _is_covered(name, texts, remaining.get((place, name), ()))
    return sorted(findings.values(), key=lambda finding: (finding.is_covered, finding.name, finding.place))


def _is_covered(name: str, texts: Sequence[str], new_texts: Sequence[str]) -> bool:
    """Return whether the rules leave nothing that looks personal. They may have changed only another part of a text."""
    suspects = [text for text in new_texts if _judge(name, text)]
    if _judge_name(name):  # every value of such a name is a suspect, even a hash
        return not any(text in texts for text in suspects)
    return not suspects


def _judge(name: str, text: str) -> tuple[str, str] | None:
    """Return why a value looks personal, and the fitting action."""
    if text in ("", "true", "false", MASK) or _NETWORK.fullmatch(text):
        return None
    if verdict := _judge_name(name):
        return verdict
    if name != "body" and _URL_WITH_QUERY.match(text):
        return "A value is a URL with a query", "url"
    scrubbed = scrub_text(text)
    for marker, secret in _SECRETS.items():
        if scrubbed.count(marker) > text.count(marker):
            return f"A value contains {secret}", "scrub"
    if name != "body" and not name.startswith(_MACHINES) and "version" not in name and _is_public_address(text):
        return "A value is a public IP address", "ip_prefix"
    return None


@lru_cache(maxsize=1000)
def _judge_name(name: str) -> tuple[str, str] | None:
    words = re.sub(r"[\W_]+|(?<=[a-z])(?=[A-Z])", " ", name).lower()
    for pattern, meaning, action in _NAMES:
        if re.search(rf"\b({pattern})$", words):
            return f"The name suggests {meaning}", action
    return None


def _is_public_address(text: str) -> bool:
    try:
        return ipaddress.ip_address(text).is_global
    except ValueError:
        return False


def _format_rule(action: str, name: str) -> str:
    pattern = re.sub(r",|^\s|\s$", "?", glob.escape(name))  # rules split their patterns at commas, and strip them
    if describe_mistake(pattern):  # this name is right, so its rule must not get a warning
        pattern = re.sub(r"[^\w.-]|^\W|\W$", "?", name)
    is_plain = re.fullmatch(r"\w[\w.-]*", pattern)
    return f"- {action}: {pattern if is_plain else json.dumps(pattern, ensure_ascii=False)}"
