"""Type of the option that declares the roles of spans, such as `chat:GET /poll=stream, *:GET /health=none`."""

import re

from spanhouse_server.configuration.option_types import OptionType

# Names can contain any separator, so a rule ends with its role.
_RULE_END = re.compile(r"\s*=\s*(request|stream|none)(?:[,;\s]+|$)", re.IGNORECASE)
# In `GET /rooms/:id`, the colon ends no service.
_SERVICE = re.compile(r"(?![A-Z]+ /|/)[^:]+:")
_MISSPELLED_ROLE = re.compile(r"=\s*\w*[,;].*:")


def _parse_rules(text: str) -> tuple[tuple[str, str], ...]:
    *parts, rest = _RULE_END.split(text.strip())
    patterns, roles = parts[::2], parts[1::2]
    if rest or any(not _SERVICE.match(pattern) or _MISSPELLED_ROLE.search(pattern) for pattern in patterns):
        raise ValueError("not a rule")
    patterns = [re.sub(r"^([^:]*?)\s*:\s*", r"\1:", pattern) for pattern in patterns]
    return tuple(zip(patterns, map(str.lower, roles), strict=True))


SPAN_ROLES = OptionType(
    "RULES",
    "SERVICE:SPAN=ROLE separated by commas, where * matches any text and ROLE is request, stream or none; such as "
    "chat:GET /poll=stream, *:GET /health=none",
    _parse_rules,
    lambda rules: ", ".join(f"{pattern}={role}" for pattern, role in rules),
)
