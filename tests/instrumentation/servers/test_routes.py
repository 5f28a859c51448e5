import re
from types import SimpleNamespace

import pytest
from spanhouse_instrumentation.servers.routes import read_route


@pytest.mark.parametrize(
    ("value", "route"),
    [
        (re.compile(r"/api/contents(?P<path>(?:(?:/[^/]+)+|/?))$"), "/api/contents{path}"),
        (re.compile(r"/(?P<database>[^\/\.]+)(\.(?P<format>\w+))?$"), "/{database}"),
        (re.match(r"^/files/([^)]+)\.txt", "/files/7.txt"), "/files/{}.txt"),
        (SimpleNamespace(path="/orders/:id", methods=["GET"]), "/orders/:id"),
        (SimpleNamespace(path="/orders/7"), ""),
        ("/orders/7", ""),
        (re.compile(r"bytes=(\d+)"), ""),
        (None, ""),
    ],
)
def test_route_comes_only_from_a_pattern(value, route):
    assert read_route({"route": value}) == route
