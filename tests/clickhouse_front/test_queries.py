"""Queries of the real driver over HTTP."""

from concurrent.futures import ThreadPoolExecutor
from importlib.util import find_spec
from urllib.parse import quote

import pytest
from clickhouse_connect.driver.client import Client
from clickhouse_connect.driver.exceptions import DatabaseError, StreamFailureError

from tests.clickhouse_front.clients import ENDLESS_QUERY, connect, count_running, get
from tests.support.polling import eventually


@pytest.mark.slow
def test_driver_negotiates_protocol_and_compression(front: str) -> None:
    with connect(front) as client:
        assert client.ping()
        assert client.protocol_version == 54405
        assert client.compression == ("lz4,zstd,gzip,deflate" if find_spec("lz4") else "zstd,gzip,deflate")


@pytest.mark.slow
@pytest.mark.parametrize("compress", [True, False, "lz4", "zstd", "gzip"])
def test_query_returns_inserted_rows(front: str, client: Client, compress: bool | str) -> None:
    if compress == "lz4":
        pytest.importorskip("lz4")
    client.command("CREATE TABLE t (id UInt64, text LowCardinality(String), tags Map(String, String)) ORDER BY id")
    rows = [(1, "a'b", {"k": "v"}), (2, "täb\t", {})]
    with connect(front, database=client.database, compress=compress) as other:
        summary = other.insert("t", rows, column_names=["id", "text", "tags"])
        result = other.query("SELECT * FROM t ORDER BY id")
    assert result.result_rows == rows
    assert summary.written_rows == 2
    assert result.summary["read_rows"] == "2"


@pytest.mark.slow
def test_empty_result_has_columns(client: Client) -> None:
    assert client.query("SELECT 1 AS one, 'x' AS two LIMIT 0").column_names == ("one", "two")


@pytest.mark.slow
def test_commands_distinguish_empty_result_from_no_result(client: Client) -> None:
    assert client.command("SELECT 1 WHERE 0") == ""
    assert client.command("CREATE TABLE t (id UInt64) ORDER BY id") != ""
    assert client.command("SHOW TABLES") == "t"
    assert client.query("DESCRIBE TABLE t").result_rows[0][:2] == ("id", "UInt64")


@pytest.mark.slow
def test_parameters_are_bound_by_engine(client: Client) -> None:
    sql = "SELECT {text:String}, {list:Array(String)}, {number:UInt64} + 1 FROM {table:Identifier}"
    parameters = {"text": "it's\ta \\ 'test'", "list": ["a'b", "c"], "number": 41, "table": "a table"}
    client.command("CREATE VIEW {table:Identifier} AS SELECT 1", parameters=parameters)
    assert client.query(sql, parameters=parameters).result_rows == [("it's\ta \\ 'test'", ["a'b", "c"], 42)]


@pytest.mark.slow
def test_long_parameters_are_sent_as_form(client: Client) -> None:
    result = client.query("SELECT length({long:String}), {n:UInt8}", parameters={"long": "x" * 100_000, "n": 1})
    assert result.result_rows == [(100_000, 1)]


@pytest.mark.slow
def test_settings_apply_to_one_query(client: Client) -> None:
    sql = "SELECT getSetting('max_threads'), getSetting('log_comment')"
    assert client.query(sql, settings={"max_threads": 1, "log_comment": "it's"}).result_rows == [(1, "it's")]
    assert client.query(sql).result_rows[0][1] == ""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sql", "settings", "code", "name"),
    [
        ("SELECT * FROM missing", {}, 60, "UNKNOWN_TABLE"),
        ("SELEC 1", {}, 62, "SYNTAX_ERROR"),
        ("SELECT throwIf(number = 3) FROM numbers(10)", {}, 395, "FUNCTION_THROW_IF_VALUE_IS_NON_ZERO"),
        (ENDLESS_QUERY, {"max_execution_time": 0.2}, 159, "TIMEOUT_EXCEEDED"),
        ("SELECT groupArray(number) FROM numbers(10000000)", {"max_memory_usage": 10**7}, 241, "MEMORY_LIMIT_EXCEEDED"),
        ("SELECT * FROM numbers(1000)", {"max_result_rows": 10}, 396, "TOO_MANY_ROWS_OR_BYTES"),
        ("SELECT {missing:String}", {}, 456, "UNKNOWN_QUERY_PARAMETER"),
    ],
)
def test_failed_query_has_error_code(
    client: Client, sql: str, settings: dict[str, object], code: int, name: str
) -> None:
    with pytest.raises(DatabaseError) as error_info:
        client.query(sql, settings=settings)
    assert (error_info.value.code, error_info.value.name) == (code, name)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("query", "status", "code"),
    [
        ("SELECT * FROM missing", 404, "60"),
        ("SELEC 1", 400, "62"),
        ("SELECT throwIf(1)", 500, "395"),
        ("CREATE TABLE t (id UInt64) ORDER BY id", 500, "164"),  # a GET may only read
        ("SELECT 1&nonsense=1", 404, "115"),
        ("SELECT 1&database=missing", 404, "81"),
    ],
)
def test_errors_have_status_and_code_header(front: str, query: str, status: int, code: str) -> None:
    actual_status, body, headers = get(f"{front}/?query={quote(query, safe='&=')}")
    assert (actual_status, headers["x-clickhouse-exception-code"]) == (status, code)
    assert body.startswith(f"Code: {code}. DB::Exception: ")


def test_responses_have_query_id_format_and_time_zone(front: str) -> None:
    status, body, headers = get(f"{front}/?query=SELECT+1+AS+a&query_id=mine&default_format=JSONEachRow")
    assert (status, body) == (200, '{"a":1}\n')
    assert (headers["x-clickhouse-query-id"], headers["x-clickhouse-format"]) == ("mine", "JSONEachRow")
    assert headers["x-clickhouse-timezone"]


@pytest.mark.slow
def test_large_result_is_streamed_in_blocks(client: Client) -> None:
    with client.query_row_block_stream("SELECT number, toString(number) FROM numbers(500000)") as stream:
        sizes = [len(block) for block in stream]
    assert sum(sizes) == 500_000
    assert len(sizes) > 5


@pytest.mark.slow
def test_error_during_stream_is_raised(client: Client) -> None:
    sql = "SELECT number, throwIf(number = 900000) FROM numbers(1000000)"
    with (
        pytest.raises(StreamFailureError) as error_info,
        client.query_row_block_stream(sql, settings={"max_threads": 1}) as stream,
    ):
        assert [len(block) for block in stream] == []
    assert error_info.value.code == 395


@pytest.mark.slow
def test_queries_run_concurrently(front: str, client: Client) -> None:
    with ThreadPoolExecutor(1) as threads, connect(front) as other:
        future = threads.submit(client.query, ENDLESS_QUERY + " /* side */", settings={"log_comment": "side"})
        eventually(lambda: count_running(other, "/* side */") == 1)
        assert other.command("SELECT 1") == 1
        other.command("KILL QUERY WHERE Settings['log_comment'] = {tag:String}", parameters={"tag": "side"})
        with pytest.raises(DatabaseError) as error_info:
            future.result()
    assert error_info.value.code == 394


@pytest.mark.slow
def test_query_is_killed_by_client_query_id(front: str, client: Client) -> None:
    with ThreadPoolExecutor(1) as threads, connect(front) as other:
        future = threads.submit(client.query, ENDLESS_QUERY + " /* by id */", settings={"query_id": "the-id"})
        eventually(lambda: count_running(other, "/* by id */") == 1)
        other.command("KILL QUERY WHERE query_id = 'the-id'")
        with pytest.raises(DatabaseError) as error_info:
            future.result()
    assert error_info.value.code == 394


@pytest.mark.slow
def test_session_runs_one_query_at_a_time(front: str, client: Client) -> None:
    with ThreadPoolExecutor(1) as threads:
        future = threads.submit(
            client.query, ENDLESS_QUERY + " /* held */", settings={"session_id": "s", "query_id": "held"}
        )
        eventually(lambda: count_running(client, "/* held */") == 1)
        with connect(front) as other, pytest.raises(DatabaseError) as error_info:
            other.query("SELECT 1", settings={"session_id": "s"})
        client.command("KILL QUERY WHERE query_id = 'held'")
        assert isinstance(future.exception(), DatabaseError)
    assert error_info.value.code == 373
