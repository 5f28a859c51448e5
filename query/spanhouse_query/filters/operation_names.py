"""Conditions on the operation of a span, which is its own name and that of its request.

The span `POST /graphql` with the inner span `query Menu` is the request `query Menu`. A search finds both spans by this
name. A measurement must count the request once, so there the name of a request only applies in a service that has no
spans with this name.
"""

from spanhouse_query.filters.ast import Operator

_SERVICES_WITH_SPAN_NAME = """SELECT service FROM red_1d
    WHERE tenant = {tenant:String} AND operation = {operation:String}
        AND day >= toStartOfDay(fromUnixTimestamp64Nano({from:Int64}, 'UTC'))"""


def compare_operation(operator: Operator, value: str, name: str = "name", request: str = "request") -> str:
    """Return the condition for `=`, `=~` or their opposites. value, name, request: SQL. The last one can be empty."""
    compare = "match({}, {})".format if "~" in operator else "{} = {}".format
    has_name = f"({compare(name, value)} OR {request} != '' AND {compare(request, value)})"
    return f"NOT {has_name}" if operator.startswith("!") else has_name


def counts_once(name: str) -> str:
    """Return the condition that leaves out a request if another span has the name in the parameter `operation`."""
    is_named_request = f"request = {{operation:String}} AND {name} != {{operation:String}}"
    return f"NOT ({is_named_request} AND service IN ({_SERVICES_WITH_SPAN_NAME}))"


def has_operation(name: str) -> str:
    """Return the condition for the spans or rollups that measure the parameter `operation`. name: their column."""
    return f"({compare_operation('=', '{operation:String}', name)} AND {counts_once(name)})"
