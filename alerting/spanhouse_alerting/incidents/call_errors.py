"""What the error of a failed call says: how the call got no answer, or that a database has rejected its statement."""

import re
from typing import NamedTuple

MANY_NODES = 4
"""Fewer nodes can fail in the same way by coincidence."""


class Obstacle(NamedTuple):
    """Something that keeps calls from being answered.

    clause: for a title, with a place for the called nodes. min_nodes: so many nodes with it have a common reason.
    """

    clause: str
    pattern: str
    min_nodes: int = MANY_NODES


# Each language has its own words. An error can wrap another, so the more specific come first. All calls share the
# resolver, the authority of certificates and the limits of their process, so fewer nodes are enough for these.
_OBSTACLES = (
    Obstacle(
        "Name resolution fails for {}",
        r"name resol|resolve (host|address|')|gaierror|getaddrinfo|ENOTFOUND|EAI_AGAIN|no such host|UnknownHost"
        r"|service not known|\bdns\b|\blookup \S+ on ",
        min_nodes=3,
    ),
    Obstacle("TLS fails for {}", r"certificate|x509|\bCERT_|(ssl|tls).{0,12}(handshake|alert)", min_nodes=3),
    Obstacle("Callers of {} run out of sockets", r"too many open files|EMFILE|assign requested address", min_nodes=3),
    Obstacle("Connections to {} are refused", r"conn(ection)? ?refused|actively refused"),
    Obstacle("There is no route to {}", r"no route to host|(network|host) is unreachable|E(HOST|NET)UNREACH"),
    Obstacle("Connections to {} break", r"conn(ection)? ?(reset|aborted)|broken pipe|socket hang up|RemoteDisconnect"),
    Obstacle("Connections to {} time out", r"connect(ion)? ?timed? ?out|dial .*timeout|connect ETIMEDOUT"),
)
# SQLSTATE classes 22, 23 and 42, and the same errors of MySQL, SQL Server, Oracle and MongoDB.
_CLIENT_CODE = re.compile(
    r"(22|23|42)[0-9A-Z]{3}|10(48|54|62|64)|1146|1366|1406|145[12]|102|20[78]|515|547|2601|2627|8152|11000"
    r"|ORA-0(0001|09\d\d|1400|229[012])"
)
_CLIENT_ERROR = re.compile(
    r"(Integrity|Data|Programming)Error|(Unique|ForeignKey|NotNull|Check|Constraint)Violation|SQL(SyntaxError|Data)Exc"
    r"|SQLSTATE\W+(22|23|42)|duplicate (key|entry)|violates .*constraint|constraint failed|syntax error|WRONGTYPE",
    re.IGNORECASE,
)


def find_obstacle(error: str) -> Obstacle | None:
    return next((obstacle for obstacle in _OBSTACLES if re.search(obstacle.pattern, error, re.IGNORECASE)), None)


def is_caused_by_client(code: str, error: str) -> bool:
    """Return whether a database has rejected a statement for its syntax, its data or a constraint."""
    return bool(_CLIENT_CODE.fullmatch(code) or _CLIENT_ERROR.search(error))
