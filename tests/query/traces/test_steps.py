import json
from pathlib import Path

import pytest
from spanhouse_query.traces.calls import Call
from spanhouse_query.traces.normalization import normalize, omit_columns
from spanhouse_query.traces.steps import find_step, is_call

SHORTENED = json.loads((Path(__file__).parents[3] / "ui/src/shortened-statements.json").read_text("utf-8"))


@pytest.mark.parametrize(
    ("name", "call", "target", "text"),
    [
        ("GET", Call(peer="cart:41873", path="/carts/c81/items"), "cart", "GET /carts/{id}/items"),
        ("HTTP GET", Call(peer="cart:8080", path="/v2/items/SKU-7.json"), "cart:8080", "GET /v2/items/{id}.json"),
        ("GET", Call(path="/users/ann%40example.com"), "", "GET /users/{id}"),
        ("GET /users/{name}", Call(path="/users/ann"), "", "GET /users/{name}"),
        ("GET /users/17?full=1", Call(), "", "GET /users/{id}"),
        ("shop.Cart/Get", Call(peer="cart", path="/shop.Cart/Get"), "cart", "shop.Cart/Get"),
        ("SELECT", Call(peer="postgresql:test_gw3@ci-7", statement="SELECT ?"), "postgresql:test_{id}", "SELECT ?"),
        ("x", Call(peer="sqlite:/tmp/a/b.db", statement='SAVEPOINT "s1402_x7"'), "sqlite", "SAVEPOINT ?"),
        ("x", Call(statement="RELEASE SAVEPOINT sa_savepoint_2"), "", "RELEASE SAVEPOINT ?"),
        ("send reply-2f1c3a7e9b0d4c55", Call(peer="reply-2f1c3a7e9b0d4c55"), "reply-{id}", "send reply-{id}"),
    ],
)
def test_step_has_no_values(name, call, target, text):
    assert find_step(name, call) == (target, text)


def test_taking_a_connection_is_no_call():
    database = Call(peer="postgresql:shop")
    assert [is_call("client", name, database) for name in ("SELECT", "connect", "sql.rows")] == [True, False, False]


@pytest.mark.parametrize("values", ["%(id_1)s, %(id_2)s, %(id_3)s", "$1, $2, $3", "@p1, @p2, @p3", "%s, %s, %s"])
def test_list_is_one_value_wherever_it_is_cut(values):
    cuts = (f"SELECT a FROM t WHERE id IN ({values[:end]}" for end in range(len(values) // 2, len(values)))
    assert {normalize(text, "postgresql") for text in cuts} == {"SELECT a FROM t WHERE id IN (?)"}


@pytest.mark.parametrize(("statement", "shortened"), SHORTENED)
def test_long_column_lists_but_no_counts_are_omitted_as_in_the_web_ui(statement, shortened):
    assert omit_columns(statement) == shortened
