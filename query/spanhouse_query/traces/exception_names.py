"""Readable names for exceptions whose type is a number. Node.js reports the code of an error as its type.

    type   message                    stack trace            result
    13     13 INTERNAL: no product    Error: 13 INTERNAL…    INTERNAL, no product
    11000  E11000 duplicate key       MongoServerError: E…   MongoServerError, E11000 duplicate key
    7      busy                       Error: busy            Error 7, busy

Only answers have these names. Exceptions are grouped by what was sent, so the ids of groups do not depend on them.
"""

import re

STACK_START = 200
"""So many characters of a stack trace contain its class."""

_CODE = re.compile(r"-?[0-9]+")
# The message of a group has `?` instead of the number.
_GRPC_STATUS = re.compile(r"(?:[0-9]{1,2}|\?) ([A-Z][A-Z_]+)(?:: ?|$)")
_CLASS = re.compile(r"([A-Za-z_][\w.$]*)(?: \[\w+\])?(?::|\r?\n|$)")


def is_code(type_: str) -> bool:
    return bool(_CODE.fullmatch(type_))


def name_exception(type_: str, message: str, stack: str) -> tuple[str, str]:
    """Return the type and the message to show."""
    if not is_code(type_):
        return type_, message
    if status := _GRPC_STATUS.match(message):
        return status[1], message[status.end() :]
    heading = _CLASS.match(stack)
    return (heading[1] if heading and heading[1] != "Error" else f"Error {type_}"), message


def describe_exception(type_: str, message: str, stack: str) -> str:
    """Return `type: message`, or the one that is not empty."""
    return ": ".join(filter(None, name_exception(type_, message, stack)))
