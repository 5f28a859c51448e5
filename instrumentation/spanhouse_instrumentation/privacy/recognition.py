"""Checks of the form and the context that tell addresses, cards and secrets from text that only resembles them."""

from __future__ import annotations

import re
from string import ascii_letters

_CONTEXT = 256  # characters that are read around a match, which keeps searches linear

_COMMON_DOMAIN = re.compile(r"\.(?:com|org|net|edu|gov|example)(?![a-z])")
_TOP_LEVEL_DOMAIN = re.compile(r"\.([^\W\d_]{2,})(?:[_+-][^.]*)?\Z")
# Versions, IP addresses, packages of Java, services of Kubernetes and algorithms of SSH.
_NO_DOMAIN = re.compile(r"v?\d+\.\d|(?:com|org|java)\.\w+\.|.*\.cluster\.local|openssh\.com|libssh\.org")
# Private networks, units of systemd, and files. New top-level domains keep appearing, so all others count.
_NO_TOP_LEVEL_DOMAIN = re.compile(
    "internal|localdomain|localhost|lan|svc|consul|service|socket|timer|target|(?:auto)?mount|slice|scope|path|device"
    "|[cm]?[jt]sx?|vue|s?css|html?|json|ya?ml|xml|go|rb|php|java|jar|wasm|bundle|dll|exe|conf|log|txt|sock|t?gz"
    "|png|jpe?g|gif|svg|webp|avif|ico"
)
# Git remotes, and the nodes of programs. A host has more labels than a usual mail domain.
_PROGRAM = re.compile(r"git@(?:git|bitbucket|[\w.-]+:\w)|(?:celery|rabbit)@(?![\w-]+\.(?:com|org|net|\w\w)\b(?!\.\w))")

# Visa, Mastercard, Mir, JCB, Discover and Maestro; American Express; Diners Club; UnionPay.
_ISSUED_CARD = re.compile(r"(?:[456]\d|2[2-7]|35)\d{14}|3[47]\d{13}|3[068]\d{12}|62\d{17}")
_CARD_WORD = re.compile(r"(?:(?<!dis)card|\b(?:pan|cc|visa|maestro)(?![a-z])).{0,16}\Z", re.IGNORECASE)
_SIGN = re.compile(r"(?<![A-Za-z0-9\]])-\Z")
_INTEGER_PART = re.compile(r"(?<![\w.-])-?\d{1,10}\.\Z")
_DOUBLE_DIGIT_SUMS = {digit: sum(divmod(2 * int(digit), 10)) for digit in "0123456789"}

_PLACEHOLDER = re.compile(
    r"""
    \\*["']?(?:\?\d*|%s|%\(\w+\)s|[$#]?\{(?:\d|[A-Za-z_.]*)\}|\*+|\[(?:token|password)\]|REDACTED)(?![^\s,;&)\]}"'\\])
    |(?:[$:@]p?\d{1,3}|\$[A-Z_]+|null|NULL|None|True|False|nil|<nil>|undefined|""|'')(?:(?![^\s,;&)\]}"\\])|::)
    |\\*"(?:[}\]]|,[ ]?\\*"|\Z)  # the end of the string around the pair
    |(?:"\w+"\."|`\w+`\.`)  # a column
    |(?:self|this|settings|config|os|process|request|req|args)\.[A-Za-z_]
    |[A-Za-z_.]+(?:[(\[]\\*["']|\([a-z_.]*[,)])  # a call
    |(?i:any[ ]?\(|\(select[ ])
    |(?:[A-Z][a-z]+)+\{\w+[ ]|(?:[a-z]+\.)+[A-Z][\w$]*@[0-9a-f]+\b(?!\.)  # an object of Java
    """,
    re.VERBOSE,
)
_EXPRESSION = re.compile(r"(?:[A-Za-z_]\w*\.)*([A-Za-z_]+)(?![^\s,;)])")
_PARAMETER = re.compile(r"[$:@](\w+)")
_SQL = re.compile(r"\b(?:set|where|and|or|on) ", re.IGNORECASE)
_SOURCE_LINE = re.compile(r'", line \d+, in \S+\n    .*\Z')


def is_mail(match: re.Match[str]) -> bool:
    """Return whether a text like `a@b.c` is an email address."""
    _, *domains = re.split("@|%40", match[0].lower())
    is_in_url = match.string.endswith("://", 0, match.start())
    if len(domains) == 1 and (is_in_url or _PROGRAM.match(match.string, match.start())):
        return False
    return any(map(_is_mail_domain, domains))


def _is_mail_domain(domain: str) -> bool:
    if _NO_DOMAIN.match(domain):
        return False
    if _COMMON_DOMAIN.search(domain):  # also in the name of a file, as in al@shop.com.json
        return True
    ending = _TOP_LEVEL_DOMAIN.search(domain)
    return ending is not None and not _NO_TOP_LEVEL_DOMAIN.fullmatch(ending[1])


def is_card(number: str, before: str) -> bool:
    """Return whether digits, which may be in groups, are a card number. before: the text that precedes them."""
    digits = number.replace(" ", "").replace("-", "")
    # The Luhn algorithm (ISO/IEC 7812-1, annex B), which one in ten other numbers passes too.
    if (sum(map(int, digits[-1::-2])) + sum(map(_DOUBLE_DIGIT_SUMS.__getitem__, digits[-2::-2]))) % 10:
        return False
    if digits != number:
        return True
    if _INTEGER_PART.search(before):
        return False
    return bool(_CARD_WORD.search(before) or (_ISSUED_CARD.fullmatch(digits) and not _SIGN.search(before)))


def is_placeholder(text: str, key_start: int, value_start: int) -> bool:
    """Return whether the value of a pair stands for another: a parameter, a column, or an expression in source code."""
    value = text[value_start : value_start + _CONTEXT]
    is_in_route = text.endswith("/{", 0, key_start)  # as in /users/{user_id:int}
    if is_in_route or _PLACEHOLDER.match(value):
        return True
    context = text[max(0, key_start - _CONTEXT) : key_start]
    before = context.rstrip(ascii_letters + "_")  # the caller may have found only the end of the key
    assignment = context.removeprefix(before) + text[key_start:value_start]
    key = assignment.rstrip(' =:"`').lower()
    if parameter := _PARAMETER.match(value):
        return key.endswith(parameter[1].lower()) or bool(_SQL.search(before))
    if not (expression := _EXPRESSION.match(value)):
        return False
    # As in `o.user_id = u.id` and `login(token=token)`. Another word, as in `username = al`, can be a value.
    last_word = expression[1].lower().rpartition("_")[2]
    if "." in expression[0] or assignment.endswith(" = "):
        is_reference = last_word == "id" or (len(last_word) > 2 and key.endswith(last_word))
    else:
        is_reference = expression[0].lower() == key and before.endswith(("(", ", "))
    return is_reference or bool(_SOURCE_LINE.search(before))
