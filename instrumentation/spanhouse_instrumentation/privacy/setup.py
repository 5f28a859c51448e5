"""Setup of the privacy rules, from the configuration and the defaults."""

from __future__ import annotations

import os
from functools import cache, partial

from spanhouse_instrumentation.privacy.censor import Censor, OpenCensor
from spanhouse_instrumentation.privacy.default_masks import STATEMENT_KEYS, mask_statement, mask_text
from spanhouse_instrumentation.privacy.rules import MASK_SECRETS, Rule, Rules
from spanhouse_instrumentation.settings import Settings

# Attributes that identify a user or a client, by their current and former names in the semantic conventions. On a
# server, the address of the peer is that of the client.
DEFAULT_DROPS = (
    ("user.id", "user.name", "user.full_name", "user.email", "enduser.id", "enduser.username"),
    ("client.address", "client.socket.address", "http.client_ip"),
    ("network.peer.address", "net.sock.peer.addr", "net.peer.ip"),
)
# Attributes that identify the sender. Without them nobody would find its data.
_IDENTITY = ("service.*", "telemetry.*")


def create_censor(settings: Settings) -> Censor:
    """Return the object that applies the configured privacy rules, or masks everything while they are unreadable."""
    if not settings.privacy_rules:
        return _create_rules([], settings)
    # These imports take a twentieth of a second at the start of a program.
    from spanhouse_instrumentation.privacy.key import read_key
    from spanhouse_instrumentation.privacy.rules_file import RulesFile
    from spanhouse_instrumentation.privacy.rules_parser import UnreadableRulesError, is_yaml, parse_rules, warn_of_rules

    key = cache(partial(read_key, settings.privacy_key))
    if not is_yaml(settings.privacy_rules):
        path = os.path.abspath(os.path.expanduser(settings.privacy_rules))  # noqa: PTH100, PTH111 - never raise
        return RulesFile(path, lambda: _create_rules(parse_rules(path, key), settings), _create_masking_rules())
    try:
        return _create_rules(parse_rules(settings.privacy_rules, key), settings)
    except UnreadableRulesError as error:
        warn_of_rules(f"{error}; all attributes are masked")
        return _create_masking_rules()


def _create_rules(rules: list[Rule], settings: Settings) -> Censor:
    if settings.privacy_defaults:
        rules = [*rules, *_create_default_rules()]
    return Rules(rules) if rules else OpenCensor()


def _create_default_rules() -> list[Rule]:
    drops = [Rule("drop", names, is_default=True) for names in DEFAULT_DROPS]
    return [
        *drops,
        Rule(MASK_SECRETS, STATEMENT_KEYS, mask_statement, is_default=True),
        Rule(MASK_SECRETS, ("*",), mask_text, is_default=True),
    ]


def _create_masking_rules() -> Rules:
    from spanhouse_instrumentation.privacy import actions

    return Rules(
        [
            *_create_default_rules(),
            Rule("keep", _IDENTITY, actions.keep, is_default=True),
            Rule("mask", ("*",), actions.mask, is_default=True),
            Rule("scrub", ("*",), actions.scrub, is_default=True),  # for names of spans and messages of statuses
        ]
    )
