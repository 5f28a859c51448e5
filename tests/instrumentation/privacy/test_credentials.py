import time

import pytest
from spanhouse_instrumentation.privacy.setup import create_censor
from spanhouse_instrumentation.settings import Settings

from tests.collector.privacy.credential_texts import CREDENTIAL_ATTRIBUTES, HARMLESS_ATTRIBUTES, WITH_DIVIDED_PASSWORD

SECRET = "Fy72cVq0Lm4f1c9a7e2b6d8c"
censor = create_censor(Settings())


@pytest.mark.parametrize("key", ["db.query.text", "db.statement"])
@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("UPDATE users SET pin = 4711, name = 'O''Neil'", "UPDATE users SET pin = ?, name = ?"),
        ("SELECT a-1, -2.5e3, .5, 0xFF FROM t2 WHERE b = -7", "SELECT a-?, ?, ?, ? FROM t2 WHERE b = ?"),
        ("SELECT N'a', E'b\\'c', X'0F', _binary'd', q'[it's]'", "SELECT ?, ?, ?, ?, ?"),
        ("SELECT $$it's$$, $a$ $$ $a$, $1::int", "SELECT ?, ?, $1::int"),
        (r"INSERT INTO t VALUES ('it\'s -- mine', 'b')", "INSERT INTO t VALUES (?, ?)"),
        (r"INSERT INTO t VALUES ('C:\', 'b')", "INSERT INTO t VALUES (?, ?)"),
        (r"a LIKE %s ESCAPE '\' OR b LIKE %s ESCAPE '\'", "a LIKE %s ESCAPE ? OR b LIKE %s ESCAPE ?"),
        (
            'INSERT INTO "t" ("a") VALUES ("x", f("y")), ("z") RETURNING "a"',
            'INSERT INTO "t" ("a") VALUES (?, f(?)), (?) RETURNING "a"',
        ),
        ('SELECT * FROM t WHERE a = "x" OR b IN ("y", "z")', "SELECT * FROM t WHERE a = ? OR b IN (?, ?)"),
        (
            "SELECT a -- don't\nFROM t WHERE b = 'x' /* user='al' */",
            "SELECT a -- don't\nFROM t WHERE b = ? /* user=? */",
        ),
        ("DELETE FROM t WHERE id = 123e4567-e89b-12d3-a456-426614174000", "DELETE FROM t WHERE id = ?"),
        ("CREATE USER al IDENTIFIED BY 'cut off", "CREATE USER al IDENTIFIED BY ?"),
    ],
)
def test_literals_become_question_marks(key, statement, expected):
    assert censor.attribute(key, statement) == expected


@pytest.mark.parametrize(
    "statement",
    [
        'SELECT "a"."id" FROM "a" JOIN "b 2" ON ("a"."id" = "b 2"."a_id") WHERE x IN (SELECT "y" FROM c) ORDER BY "x"',
        "UPDATE `t 1` SET password = ?, b = ?2, c = :3, d = @p4, e = %(id_5)s, token = $6",
        "HSET ? ? ?",
        '{"query": {"match": {"name": "?"}}, "size": 10}',
    ],
)
def test_names_and_parameters_stay(statement):
    assert censor.attribute("db.query.text", statement) == statement


@pytest.mark.parametrize(
    ("template", "replacement"),
    [
        ("(sqlite3.OperationalError) no such table: t\n[SQL: update t\nset a = {0}]\n(Background on this error)", "?"),
        ("no such table: t\n[SQL: INSERT INTO t VALUES (?)]\n[parameters: {1}]\n(Background on this error)", "?"),
        ('column "b" does not exist\nLINE 1: update t set b = {0}\n   ^', "?"),
        ("LINE 1: ...{2}", ""),
        ("DETAIL:  Key (lower(name))=({2}) already exists.", "?"),
        ("DETAIL:  Failing row contains ({2}).", "?"),
        ("invalid input syntax for type integer: {3}", "?"),
        ("""(1062, "Duplicate entry {0} for key 'name'")""", "?"),
        ("for the right syntax to use near {0} at line 1", "?"),
        ("unrecognized token: {3}", "?"),
        ("""  File "a.py", line 7, in f\n    cursor.execute("update t set a = {0}")\nKeyError: 'b'""", "?"),
        ('    cursor.execute("""\n        DELETE FROM t\n        WHERE a = {0}\n    """, retries=3)', "?"),
        ("    cursor.execute('SELECT a FROM t WHERE b = {3}')", "?"),
        ("SELECT a FROM t WHERE b = {0} took 35 ms and can't end", "?"),
    ],
)
def test_messages_lose_the_values_of_statements(template, replacement):
    text = template.format("'Ada'", "('Ada', 7)", "Ada' (7), 8", '"Ada"')
    expected = template.format(*[replacement] * 4)
    assert censor.text(text) == censor.attribute("exception.stacktrace", text) == expected
    assert censor.text(expected) == expected


@pytest.mark.parametrize(
    ("template", "replacement"),
    [
        ("https://hooks.chat.example/services/T0123/B0456/{}", "REDACTED"),
        ("404 for url: https://chat.example/api/webhooks/1234567890123456789/{}?wait=true", "REDACTED"),
        ("https://bots.example/bot{}/sendMessage", "REDACTED"),
        ("/accounts/reset/MQ/{}/", "REDACTED"),
        ("/password-reset/{}", "REDACTED"),
        ("https://{}@git.example/shop.git", "REDACTED"),
        ("cannot connect to postgres://{}@db/shop", "REDACTED:REDACTED"),
        ("host=db password={} user=al", "[token]"),
        ("curl -u al:{} https://shop.example", "[password]"),
        ("curl -ual:{}", "[password]"),
        ("mysql shop -uroot -p{}", "[password]"),
        ("refused Authorization: Bearer {}", "[token]"),
        ("invalid {{'user': 'al', 'password': '{}'}}", "[token]"),
        ('{{"access_token": "{}", "token": "BTC"}}', "[token]"),
    ],
)
def test_credentials_are_masked_in_any_text(template, replacement):
    text = template.format(f"123:{SECRET}" if "/bot{" in template or "postgres" in template else SECRET)
    expected = template.format(replacement)
    assert censor.text(text) == censor.attribute("shop.note", text) == expected


@pytest.mark.parametrize(
    "key",
    [
        "http.request.header.authorization",
        "http.response.header.set-cookie",
        "db.password",
        "http.request.header.x-api-key",
        "accessToken",
        "DB_PASS",
    ],
)
def test_attribute_with_the_name_of_a_secret_is_masked(key):
    assert censor.attribute(key, (SECRET,)) == ("***",)
    assert censor.attribute("shop", {"login": {key: SECRET, "n": 1}}) == {"login": {key: "***", "n": 1}}


@pytest.mark.parametrize(
    "text",
    [
        "cannot delete from cart 7: select one of 'a' and 'b' from the list",
        "no account for al@shop.example",
        "/orders/123e4567-e89b-12d3-a456-426614174000/confirm",
        "/accounts/reset/confirmation-was-sent",
        "GET /reset/<uidb64>/<token>/",
        "https://REDACTED:REDACTED@shop.example/",
        "http://shop.example?at=12:30&to=al@shop.example",
        "postgres://db:5432/shop?user=al@shop",
        'File "a.py", line 7, in f\n    login(password=settings.password)',
        "invalid literal for int() with base 10: 'x'",
    ],
)
def test_other_texts_stay(text):
    assert censor.text(text) == censor.attribute("shop.note", text) == text


@pytest.mark.parametrize(("key", "value"), [("token", "BTC"), ("has_password", True), ("gen_ai.usage.input_token", 7)])
def test_facts_with_the_name_of_a_secret_stay(key, value):
    assert censor.attribute(key, value) == value


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({"privacy_defaults": False}, "SELECT 'Ada'"),
        ({"privacy_rules": "- keep: db.query.text"}, "SELECT 'Ada'"),
        ({"privacy_rules": "- keep: db.*"}, "SELECT ?"),
        ({"privacy_rules": "- truncate: db.query.text\n  to: 10"}, "SELECT ?"),
    ],
)
def test_literals_are_sent_only_on_request(settings, expected):
    assert create_censor(Settings(**settings)).attribute("db.query.text", "SELECT 'Ada'") == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    "part", ["SELECT ", '"SELECT ', "'", "\\", "$a", "/reset/", "Key (", "[SQL: ", "1", "in ", '"a" ', "/* "]
)
@pytest.mark.parametrize("key", ["db.query.text", "exception.message"])
def test_time_is_linear_in_the_length(key, part):
    def measure(count):
        start = time.thread_time()
        censor.attribute(key, "select = " + part * count)
        return time.thread_time() - start

    assert measure(20_000) < 30 * measure(2_000) + 0.02


@pytest.mark.parametrize("text", ["postgres://al:s3/winter@db/shop", "Uid=al;Password=cold winter;Database=shop"])
def test_password_with_a_slash_or_a_space_is_masked_completely(text):
    assert "winter" not in censor.text(text)


@pytest.mark.parametrize(("name", "secret"), [("password: ", "Tr0ub4dor&3"), ("DB_PASS=", "hunter2x")])
def test_credentials_that_the_server_masks_are_not_sent(name, secret):
    assert censor.text(f"login with {name}{secret} failed") == f"login with {name}[token] failed"


@pytest.mark.parametrize(("key", "value"), CREDENTIAL_ATTRIBUTES)
def test_attribute_with_a_clear_name_is_masked_whatever_it_looks_like(key, value):
    assert (censor.attribute(key, value), censor.attribute(key, [value])) == ("***", ("***",))


@pytest.mark.parametrize(("key", "value"), HARMLESS_ATTRIBUTES)
def test_harmless_attribute_stays(key, value):
    assert censor.attribute(key, value) == value


@pytest.mark.parametrize(("template", "password"), WITH_DIVIDED_PASSWORD)
def test_separator_does_not_end_a_password(template, password):
    expected = template.replace("§", "[password]").replace("://al:", "://REDACTED:")
    assert censor.text(template.replace("§", password)) == expected
