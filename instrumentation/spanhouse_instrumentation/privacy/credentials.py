"""Recognition of credentials in texts and by their names, which the server and `spanhouse-run` mask by default.

This is the part of `scrub` that finds secrets, but it must leave all that is harmless. So a name only says how much a
value must look like a credential: `password=winter` is one, `token=winter` is not, but `token=winter26` is, and in
prose only a random text is, as in `invalid token c8Hv52yMe0Ri74kD`. Texts also have code and messages, such as
`password="must be set"`. An attribute does not, so if its name is clear, the look of its value does not count.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from functools import lru_cache, partial
from string import ascii_letters, ascii_lowercase, ascii_uppercase
from typing import TypeVar

from .pairs import Change, change_pairs
from .recognition import is_placeholder
from .scrubbing import UNPAIRED_SECRETS, change_strings, replace_tokens

Test = Callable[[str], bool]
Exemption = Callable[[str, str], bool]
_T = TypeVar("_T")

TOKEN = "[token]"  # noqa: S105
_MAX_NAME_LENGTH = 64  # of the end of a name, which says what its value is
_MIN_TOKEN_LENGTH = 16  # where only the look of a value tells, because shorter ids and codes look random too

_PASSWORD = "passw(?:or)?d|passphrase|pwd"  # noqa: S105
_KEY = "(?:api|access|account|app|auth|encryption|license|master|private|secret|signing|subscription)[ ._-]?key"
_ISSUED = "(?:access|api|auth|bearer|[cx]srf|refresh|security|session)[ ._-]?token|(?:api|app|client)[ ._-]?secret"
_NAME = f"{_PASSWORD}|{_KEY}|token|secret|authorization|cookies?|credentials?|jwt|jsessionid|phpsessid"
# These mean a credential only in the query of a URL.
_PARAMETER = "key|code|sig|signature|session|sessionid|sid|ticket|otp|appid|samlresponse"
_VENDOR = r"gh[opsur]_|github_pat_|glpat-|xox[abeprs]-|[rs]k_live_|sk_test_|sk-"
_WEBHOOK = r"slack\.com/services/\w+/\w+/|\.com/api/webhooks/\d+/|telegram\.org/bot\d+:"

KEYWORDS = [
    "token|secret|pass|pwd|cookie|auth|credential|jwt|bearer|basic|eyj|identified|sessid|spanhouse_|thin:"
    "|key|code=|sig=|signature|session=|sessionid|sid=|ticket=|otp=|appid=|samlresponse"
    r"|slack\.com/|/webhooks/|telegram\.org/|curl | -p"
    rf"|@tcp|@unix|:\\/|:\\\\|\\u00[34]|{_VENDOR}",
    r"://[^\s@]*@",  # by itself, because the search is much faster for plain texts
]
"""Each serialized field with a credential matches one of these in lower case, and also `SUSPECT`."""
SUSPECT = "|".join(
    (
        # In protobuf, 0x12 follows the key of an attribute, and 0x0A is the tag of that key.
        rf"""(?:{_NAME})(?:[._]value)?(?:\]?\x12|[\x1b>]|\\u001b|%3d|%5d|\\*["'`\]]? *[=:]|',)""",
        r"""(?:pass|auth)(?:\x12|(?: *=|\\*["'] *:) *[^\s,]{6}|:[a-z][^\s,]{5})|--[\w-]*(?:pass|auth)\b""",
        rf"(?s:^\x12.*(?:{_NAME}|pass|auth))|cookies(?:\.|\x12)",
        rf"""(?:{_NAME}) +(?:is \S{{6}}|[^\s/]\S{{{_MIN_TOKEN_LENGTH - 1}}})|--[\w-]*(?:{_NAME}|signature)""",
        rf"(?:[?&#;]|-|\\u0026|, |(?s:query\x12.{{3,8}}))(?:{_PARAMETER})=[^\s&]{{{_MIN_TOKEN_LENGTH}}}",
        r":\\*/\\*/[^\s@]*@|@(?:tcp|unix)\(|:thin:|\\u00(?:3d|40)",
        rf"(?:bearer|basic)(?:\s|\\[nt])+[\w.~+/=-]{{8}}|eyj[\w-]{{8,}}\.|(?:{_VENDOR}|spanhouse_)[\w-]{{20}}",
        _WEBHOOK,
        r"curl (?:.* )?-(?:[a-z]{0,4}u|-user|-proxy-user)|mysql(?:dump)? (?:.* )?-p",
        rf"""(?:{_NAME}|pass|auth)(?:\\*["'],\s*\\*["']|(?s:\n.{{1,3}}\n\x05))value""",
        r"(?:password|identified(?: with \w+)? by) '|signature',|private key-",
        r"""(?s:^.{0,8}|\x12.{2,7}|["\n]|\\n|\d )auth [^\s"]+(?: [^\s"]+)?(?:$|["\\\r\n\x12])""",
    )
)

# Empty values, flags, and what another program has masked.
_BLANK = (
    r"""[\s*•#?.…"'()<>\[\]{}_-]*|(?:\[token\]|\*\*\*)?~[0-9a-f]{16}|[\[<](?:password|token)[\]>]"""
    r"|true|false|yes|no|on|off|0|1|null|<?nil>?|none|undefined"
    r"|(?:bearer |basic )?(?:\W*(?:redacted|filtered|hidden|masked|scrubbed|x{3,})\W*|\[token\]|\*+)"
)
_STATE = r"unknown|empty|missing|(?:not |un)?set|required|invalid|expired|ok|(?:en|dis)abled|\$\{\w+\}"
_MEASUREMENT = r"\d{1,3}|\d+\.\d+(?:m?s)?"
# The type of a request to Kafka, or the name of a variable.
_CONSTANT = "[A-Z]{2,13}(?:_[A-Z]{2,13})+|PRODUCE|FETCH|METADATA|HEARTBEAT|VOTE|ENVELOPE"
# The first pattern that matches the last words of an attribute's name gives the only values that are no credentials.
# With None and for other names, a value is judged as in a text.
_CLEAR_NAMES = (
    (rf"\b(?:headers?|metadata) .*(?:authorization|cookie|api ?key|{_ISSUED})", _BLANK),
    (r"\b(?:errors?|validation) .*", None),  # the messages of a form about its fields
    (r"^(?:old)?pwd", f"{_BLANK}|{_STATE}|/.*"),
    (f"{_PASSWORD}|(?:api|app|client) ?secret", f"{_BLANK}|{_STATE}"),
    (r"api ?key", f"{_BLANK}|{_STATE}|{_MEASUREMENT}|(?-i:{_CONSTANT})"),
    (_ISSUED, f"{_BLANK}|{_STATE}|{_MEASUREMENT}"),
    (r"\b(?:k8s|kube|kubernetes|tls|pull|vault|secrets ?manager)\b.*", None),  # the name of a stored secret
    (r"secret(?: ?(?:access ?)?key)?", f"{_BLANK}|{_STATE}"),
)
# In a text, the same can be among punctuation, and a value can be the message of a form about its field.
_NO_VALUE = re.compile(
    rf"{_BLANK}|\W*(?:true|false|yes|no|on|off|null|nil|none|undefined|token|{_STATE}|{_MEASUREMENT})\W*"
    r"|\W{0,8}(?:(?:this|the|your) [\w ]{0,32} |[\w ]{0,32}(?:password|token|secret|key)s?:? )?"
    r"(?:must|should|cannot|can't|is|does not|too) .{0,128}",
    re.IGNORECASE,
)
_NO_PASSWORDS = ("", "[password]", "<password>", "REDACTED", "x-oauth-basic")
_RUN = re.compile(r"[A-Za-z0-9]{6,}")
_WORDS = re.compile(r"[A-Z]{0,4}[a-z]{2,15}(?:[A-Z]{1,4}[a-z]{2,15})*|[A-Z]{1,15}|\d{1,7}")
_NUMBERED_WORDS = re.compile(rf"(?:(?:{_WORDS.pattern})(?:\d{{1,4}}|\Z)){{1,2}}")
_VALUE = r"(?P<value>[\w+/.~=%-]*[\w+/=])"
_URL_PASSWORD = re.compile(
    r'(?:(?<=://)[^/\s:"\[]{0,256}:(?!\d*/|\d+[?#,;&])|:thin:\w{1,64}/)'  # not a port
    r'(?P<value>[^\s"@]{0,256}(?:@[^\s"@/?,;]{0,64}){0,8})(?=@(?!sha256:))'
)
# In these URLs, a password can look like a port and a path. After a port, an @ can only be in a parameter.
_SERVER_PASSWORD = re.compile(
    r'\b(?:postgres|mysql|mariadb|mongodb|redis|amqp|mssql|oracle|clickhouse|nats|smtp)[\w+]{0,16}://[^/\s:"\[@]{0,256}:'
    r'(?!\d+[/?,;][^\s"@]{0,256}=[^=@])(?P<value>[^\s"@]{1,256}(?:@[\w/+.~%!$*-]{0,64}){0,8})(?=@)'
)
_DSN_PASSWORD = re.compile(r'(?<![\w.-])[\w.-]{1,64}:(?P<value>[^\s:"]{1,256})(?=@(?:tcp|unix)\()')
_MAX_COMMAND_LENGTH = 1024  # before the option with a password
_CURL = re.compile(r"\bcurl ")
_COMMAND_END = re.compile(r"[\n|;&]")
_CURL_OPTION = r" (?:-[fiksvLS]{0,4}[uU][ =]?|--(?:proxy-)?user[ =])"
_USER = r"""[^\s:'"\\]{0,256}:"""
# The names of a database and its tables can come first. Only the option for a user or a host tells them from prose.
_MYSQL = r"\bmysql(?:dump)? (?:(?:\w[\w-]{0,63} ){1,4}(?=(?:-[^\n|;&]{0,512}? )?--?[uh]))?"
_OPTIONS = r"-(?:(?!\bmysql(?:dump)? -)[^\n|;&]){0,512}? "  # not those of the next command
_QUOTE = r"""(?P<quote>\\?['"])(?![\s,}\]])"""  # not the end of a string around the command
_ARGUMENT = (
    r"(?!\$[A-Z_{(]|\d+:\d)"
    r"""(?P<value>(?(quote)(?:(?!(?P=quote)).){1,256}(?=(?P=quote))|(?!))|[^\s'"\\]{1,256})"""
)
_CURL_PASSWORDS = [re.compile(_CURL_OPTION + start + _ARGUMENT) for start in (_QUOTE + _USER, f"{_USER}(?:{_QUOTE})?")]
# A command can have a password as its first option, and another later, which overrides it.
_MYSQL_PASSWORDS = [re.compile(f"{_MYSQL}{options}-p(?:{_QUOTE})?{_ARGUMENT}") for options in ("", _OPTIONS)]
# As Kubernetes lists the variables of a container, and HAR the headers of a request.
_NAME_AND_VALUE = re.compile(
    r"""(?P<quote>["'])(?:name|key)(?P=quote): ?(?P=quote)(?P<name>[\w.-]{1,128})(?P=quote),\s{0,64}"""
    r"""(?P=quote)value(?P=quote): ?(?P=quote)(?P<value>(?:(?!(?P=quote))[^\\\n]|\\.){1,4096})""",
    re.IGNORECASE,
)
# Each pattern with a text that all its matches contain, because the searches are slow.
_UNNAMED_TOKENS = (
    ("@", re.compile(r"://(?P<value>[\w-]{20,256})(?=(?::|:x-oauth-basic)?@)")),  # in place of a user
    ("/", re.compile(rf"(?:{_WEBHOOK})(?P<value>[\w-]{{16,}})")),
    ("=", re.compile(rf"(?:[?&#;]|x-amz-|x-goog-|, (?=signature))(?:{_PARAMETER})={_VALUE}", re.IGNORECASE)),
    ("", re.compile(rf"\b(?P<value>(?:{_VENDOR})[\w-]{{20,}}|spanhouse_(?:agent_)?[\w-]{{43}}(?![\w-]))")),
)
_NAME_END = re.compile(_NAME)
_NAME_CHARACTERS = ascii_letters + "_-"
# What follows the name in a tuple of Python, an element of XML, a header that Go prints, and an encoded query.
_OTHER_VALUE = re.compile(
    r"', b?'([^'\n]{1,4096})(?='\))|>([^<>\n]{1,4096})(?=</)|:\[([^\[\]\n]{1,4096})"
    r"|(?:%5[Dd]=|(?:%5[Dd])?%3[Dd])((?:(?!%26)[\w+.~%-]){1,4096})"
)
_PROSE_VALUE = re.compile(r"""(?P<sign>: +| is | )["']?(?P<value>[^\s"'\\]{0,4096}[^\s"'\\.,;:)\]}])""")
_CODE = re.compile(r"(?<= = )[A-Za-z_][\w.]{0,64}[(\[]|[a-z]{1,32}[_.][A-Za-z_.]{1,64}[(\[]")  # a call or an index
_ASCII_LOWER = str.maketrans(ascii_uppercase, ascii_lowercase)  # unlike `lower`, it keeps all positions


def mask_credentials(text: str, is_exempt: Exemption = lambda name, value: False) -> str:
    """Replace the credentials in a text by [token], and passwords in URLs by [password]. is_exempt: spares a pair."""
    masked = change_strings(text, partial(_mask_text, is_exempt=is_exempt))
    # With escapes, each string of JSON was read by itself.
    return _mask_pairs(masked, is_exempt) if "\\" in text else masked


def is_credential(name: str, value: str) -> bool:
    """Return whether the whole value of an attribute or of a member of a map is a credential."""
    harmless = _select_harmless_values(name[-_MAX_NAME_LENGTH:])
    return is_credential_in_text(name, value) if harmless is None else not harmless.fullmatch(value)


def is_credential_in_text(name: str, value: str) -> bool:
    """Return whether the value of a pair in a text or of an option in a command is a credential."""
    test = _select_test(name[-_MAX_NAME_LENGTH:])
    return test is not None and not _stands_for_value(value) and test(value)


@lru_cache(maxsize=4096)
def _select_harmless_values(name: str) -> re.Pattern[str] | None:
    pattern = _select_test(name) and _look_up(name, _CLEAR_NAMES)
    return re.compile(pattern, re.IGNORECASE) if pattern else None


@lru_cache(maxsize=4096)
def _select_test(name: str) -> Test | None:
    return _look_up(name, _TESTS)


def _look_up(name: str, table: Iterable[tuple[str, _T | None]]) -> _T | None:
    words = re.sub(r"[\W_]+|(?<=[a-z])(?=[A-Z])", " ", name).lower().strip().removesuffix(" value")
    return next((entry for pattern, entry in table if re.search(f"(?:{pattern})$", words)), None)


def _stands_for_value(value: str) -> bool:
    return bool(_NO_VALUE.fullmatch(value)) or is_placeholder(value, 0, 0)


def _is_more_than_words(value: str) -> bool:
    """Return False for `EOF`, `default-token-x7k2p` and `java.io.IOException`, and True for `winter26`."""
    return not all(map(_WORDS.fullmatch, _RUN.findall(value)))


def _is_random(value: str) -> bool:
    """Return False also for `winter26` and `OAuth2Exception`."""
    return not all(map(_NUMBERED_WORDS.fullmatch, _RUN.findall(value)))


# The first pattern that matches the last words of a name decides.
_TESTS: tuple[tuple[str, Test | None], ...] = (
    # Positions in lists, ids of operations, and the tokens of language models.
    (r"(?:page|next|pagination|continuation|resume|sync|cancellation|idempotency|request|lock|fencing) ?token", None),
    (r"\b(?:first|last|per|output|input) token", None),
    (r"^(?:old)?pwd", lambda value: not value.startswith("/")),  # also the working directory
    (r"api ?key", lambda value: not re.fullmatch(_CONSTANT, value)),
    (f"{_PASSWORD}|{_ISSUED}", bool),
    (r"authorization", lambda value: " " in value or _is_more_than_words(value)),
    (r"cookies?", lambda value: "=" in value or _is_more_than_words(value)),
    (rf"{_NAME}|\bpass", _is_more_than_words),
    (r"\bauth|\bcookies .+", _is_random),
)


def _mask_text(text: str, is_exempt: Exemption) -> str:
    text = replace_tokens(text, UNPAIRED_SECRETS, _is_bearer_token)
    for marker, pattern in _UNNAMED_TOKENS:
        if marker in text:
            text = pattern.sub(lambda match: _replace(match) if _is_token(match["value"]) else match[0], text)
    if "@" in text:
        text = _SERVER_PASSWORD.sub(_mask_password, text)
        text = _URL_PASSWORD.sub(lambda match: match[0] if _is_path(match["value"]) else _mask_password(match), text)
        text = _DSN_PASSWORD.sub(_mask_password, text)
    if "curl " in text:
        for pattern in _CURL_PASSWORDS:
            text = pattern.sub(lambda match: _mask_password(match) if _is_in_curl(match) else match[0], text)
    if "mysql" in text:
        for pattern in _MYSQL_PASSWORDS:
            text = pattern.sub(_mask_password, text)
    return _mask_pairs(_mask_after_names(text), is_exempt)


def _replace(match: re.Match[str], mask: str = TOKEN) -> str:
    """Return a match with a mask in place of its value, which is its end."""
    return match[0].removesuffix(match["value"]) + mask


def _is_token(value: str) -> bool:
    return len(value) >= _MIN_TOKEN_LENGTH and _is_random(value)


def _is_bearer_token(value: str) -> bool:
    return _is_more_than_words(value) and not value.startswith(("error_description=", "authorization_uri="))


def _is_path(value: str) -> bool:
    return "/" in value and value.islower() and not _is_random(value)


def _is_in_curl(option: re.Match[str]) -> bool:
    before = option.string[max(0, option.start() - _MAX_COMMAND_LENGTH) : option.start() + 1]
    return bool(_CURL.search(_COMMAND_END.split(before)[-1]))


def _mask_password(match: re.Match[str]) -> str:
    value = match["value"]
    is_masked = value in _NO_PASSWORDS or set(value) == {"x"} or is_placeholder(value, 0, 0)
    return match[0] if is_masked else _replace(match, "[password]")


def _mask_after_names(text: str) -> str:
    """Mask the values that follow their names in other ways than `change_pairs` knows."""
    parts: list[str] = []
    copy_start = 0
    for name_end in _NAME_END.finditer(text.translate(_ASCII_LOWER)):
        match = _OTHER_VALUE.match(text, name_end.end()) or _PROSE_VALUE.match(text, name_end.end())
        if name_end.start() < copy_start or match is None:
            continue
        before = text[max(0, name_end.start() - _MAX_NAME_LENGTH) : name_end.start()]
        name = before.removeprefix(before.rstrip(_NAME_CHARACTERS)) + name_end[0]
        value = match[match.lastindex or 0]
        if (match.re is _OTHER_VALUE or _is_credential_in_prose(name, match)) and is_credential_in_text(name, value):
            parts += text[copy_start : match.end() - len(value)], TOKEN
            copy_start = match.end()
    return "".join(parts) + text[copy_start:]


def _is_credential_in_prose(name: str, match: re.Match[str]) -> bool:
    sign, value = match.groups()
    if value.startswith("/") or "://" in value or match.string.startswith(":", match.end()):
        return False  # a file, a URL, or the source of an error
    if sign == " ":
        return _is_token(value)
    return _is_more_than_words(value) if re.search(f"(?:{_PASSWORD})$", name) else _is_random(value)


def _mask_pairs(text: str, is_exempt: Exemption) -> str:
    def mask(name: str, value: object) -> object:
        return TOKEN if is_credential_in_text(name, str(value)) and not is_exempt(name, str(value)) else value

    def find_change(name: str) -> tuple[Change, bool] | None:
        return (partial(mask, name), True) if _select_test(name[-_MAX_NAME_LENGTH:]) else None

    if "alue" in text:
        text = _NAME_AND_VALUE.sub(lambda match: _replace(match, str(mask(match["name"], match["value"]))), text)
    return change_pairs(text, find_change, skips=_has_no_literal)


def _has_no_literal(pair: re.Match[str]) -> bool:
    """Return whether the value is code or an object, whose members have names too, or a colon belongs to prose."""
    text, start = pair.string, pair.end()
    if text.startswith(('{"', "{'", '{\\"', "{ ", "{\n", "{}"), start):
        return True
    if _CODE.match(text, start) or text.startswith((f"{pair['key']},", f"{pair['key']})"), start):
        return True
    if ":" not in pair["sign"] or pair["quote"] or text.startswith(("'", '"', '\\"'), start):
        return False
    is_variable = text.startswith("$", start) or text.endswith("$", 0, pair.start())  # of GraphQL
    return " " in pair["sign"] or is_variable or text.endswith((":", "/"), 0, pair.start())
