"""The definition of a step: a call with its target, and with its statement or route, without values.

    span      calls                                              step
    SELECT    SELECT * FROM stock WHERE sku = 7 at shop on db-1  postgresql:shop  SELECT * FROM stock WHERE sku = ?
    GET       http://cart:41873/carts/c81/items?page=2           cart             GET /carts/{id}/items

A step leaves out all that differs between two runs of the same code, such as the machine of a database.
"""

import re
from functools import lru_cache
from typing import NamedTuple

from spanhouse_storage.semantics.span_columns import BOOKKEEPING_NAME

from spanhouse_query.traces.calls import Call
from spanhouse_query.traces.normalization import omit_columns

MIN_REPETITIONS = 5
"""A step that runs so often in one place is *repeated*."""

ID = re.compile(
    r"""(?<![a-z\d])(?:
        [a-f\d]{8}(?:-[a-f\d]{4}){3}-[a-f\d]{12}    # UUID
        | (?=[a-f]*\d)[a-f\d]{12,}                  # hash
        | (?=(?:[a-z]*\d+(?!\d)){3})[a-z\d]{16,}    # random token
        | (?<=[/=])\d+(?=[/?&\s]|$)                 # number in a URL
        | (?<![:.])[1-9]\d{3,}                      # no status, attempt, shard or port
        | (?<=:)[1-9]\d{5,}                         # in a key, and too long for a port
    )(?![a-z\d])""",
    re.IGNORECASE | re.VERBOSE,
)
"""What is certainly an id in a name."""

_MAX_NAME_LENGTH = 300
_BOOKKEEPING = re.compile(BOOKKEEPING_NAME)
_VALUE_CHARACTER = re.compile(r"[\d@%]")
_FIXED_SEGMENT = re.compile(r"v\d{1,2}([a-z]+\d*|\.\d+)?|oauth\d")
_EXTENSION = re.compile(r"\.(json|xml|html|csv|pdf|png|jpg)$")
# Drivers number these names, as in `SAVEPOINT "s140218_x7"`.
_GENERATED_NAME = re.compile(r"^((?:RELEASE |ROLLBACK TO )?SAVEPOINT|DECLARE|DEALLOCATE) \S*\d\S*", re.IGNORECASE)
# Test runners give each of their processes a database, and the system gives a test server any port from 32768 on.
_WORKER_SUFFIX = re.compile(r"_(gw)?\d+$")
_RANDOM_PORT = re.compile(r":(3[3-9]\d{3}|32[7-9]\d\d|[4-6]\d{4})$")


class Step(NamedTuple):
    """What a span does. target: the database, host or queue, if it is known. text: a statement, a route or a name."""

    target: str
    text: str

    @property
    def short_text(self) -> str:
        return omit_columns(self.text)


def find_step(name: str, call: Call) -> Step:
    """Return the step of a span. That of a span which calls nothing is its name."""
    return Step(_name_target(call.peer), _name_work(name, call.statement, call.path))


def is_call(kind: str, name: str, call: Call) -> bool:
    """Return whether a span asks another program for something. Whether it needs a connection first is chance."""
    is_outgoing = kind in ("client", "producer") or (kind not in ("server", "consumer") and bool(call.peer))
    return is_outgoing and not _BOOKKEEPING.fullmatch(name)


@lru_cache(maxsize=1024)
def mask_ids(name: str) -> str:
    return ID.sub("{id}", name[:_MAX_NAME_LENGTH]) + name[_MAX_NAME_LENGTH:]


def _name_work(name: str, statement: str, path: str) -> str:
    if statement:
        return _GENERATED_NAME.sub(r"\1 ?", statement)
    method, _, route = name.removeprefix("HTTP ").partition(" ")
    if route.startswith("/"):
        return f"{method} {_mask_path(route.partition('?')[0])}"
    if path and "/" not in name:
        return f"{mask_ids(name.removeprefix('HTTP '))} {_mask_path(path)}"
    return mask_ids(name)


def _mask_path(path: str) -> str:
    return "/".join(map(_mask_segment, path.split("/")))


def _mask_segment(segment: str) -> str:
    if not _VALUE_CHARACTER.search(segment) or _FIXED_SEGMENT.fullmatch(segment):
        return segment
    extension = _EXTENSION.search(segment)
    return "{id}" + (extension[0] if extension else "")


@lru_cache(maxsize=1024)
def _name_target(peer: str) -> str:
    if peer.startswith("sqlite:"):  # its name is the path of a file, which is often a temporary one
        return "sqlite"
    name = peer.rsplit("@", 1)[0]
    return mask_ids(_WORKER_SUFFIX.sub("_{id}", _RANDOM_PORT.sub("", name)))
