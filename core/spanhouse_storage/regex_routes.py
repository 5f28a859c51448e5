r"""Readable names for routes that are regular expressions, as `/orders/{id}` for `^orders/(?P<id>\d+)$`.

These are the patterns and steps of native/src/traces/routes.rs, which explains them.
"""

from functools import lru_cache

from spanhouse_runtime.regex import compile_regex, encode

_SIGNS = r"^\^|\$$|\\Z$|\(\?P?<|(?:^|/)\([.\[\\]"
_CLASS = r"\[(?:\\.|[^\\\]])*\]"
_SYMBOL = rf"\\.|{_CLASS}|[^()\[\\]"
_CONTENT = rf"(?:{_SYMBOL}|\(" * 3 + f"(?:{_SYMBOL})*" + r"\))*" * 3
_VARIABLE = rf"(?:\((?:\?P?<(\w+)>)?{_CONTENT}\)|{_CLASS}|\\[dwS]|\.[*+])(?:[?*+]|\{{[\d,]+\}})*"
_SYNTAX = r"^\^?/|\\Z|[$?\\^]"
_REPLACEMENTS = ((_VARIABLE, r"{\1}"), (_SYNTAX, ""))


@lru_cache(maxsize=4096)
def simplify_request_name(name: str) -> str:
    """Return the name of the request that a span with a method and a route, such as `GET ^orders/$`, begins."""
    method, _, text = name.partition(" ")
    route = encode(text)
    if not method.isupper() or not compile_regex(_SIGNS).search(route):
        return name
    for pattern, replacement in _REPLACEMENTS:
        route = compile_regex(pattern).sub(encode(replacement), route)
    return f"{method} /{route.decode()}"


def is_regex_sql(route: str) -> str:
    return f"match({route}, {_text(_SIGNS)})"


def readable_route_sql(route: str) -> str:
    template = route
    for pattern, replacement in _REPLACEMENTS:
        template = f"replaceRegexpAll({template}, {_text(pattern)}, {_text(replacement)})"
    return f"if({is_regex_sql(route)}, concat('/', {template}), {route})"


def _text(value: str) -> str:
    """Return SQL for a constant whose backslashes and braces no further step can take for syntax."""
    return f"unhex('{value.encode().hex()}')"
