from contextlib import closing

import anyio
import pytest
from clickhouse_connect.driver.exceptions import DatabaseError
from spanhouse_storage import (
    DataRefused,
    EmbeddedConfig,
    QueryLimits,
    QueryTooLarge,
    RequestTooLarge,
    ServerConfig,
    StoreConfig,
    StoreError,
    StoreUnavailable,
    open_store,
)
from spanhouse_storage.errors import ParametersTooLarge, insert_error, open_error, query_error

from tests.clickhouse_front.process import running_front
from tests.support.schema import copy_schema
from tests.support.spans import frame, request, span

SERVER_LIMIT = "Code: 241. DB::Exception: (total) memory limit exceeded: would use 1.00 GiB"
QUERY_LIMIT = "Code: 241. DB::Exception: Query memory limit exceeded: would use 1.00 GiB"


def driver_error(code, message="it failed"):
    return DatabaseError(message, code=code)


@pytest.mark.parametrize("code", [None, 202, 203, 209, 210, 252, 279, 999])
def test_overload_and_outage_are_retryable(code):
    errors = [
        query_error(driver_error(code)),
        insert_error(driver_error(code)),
        open_error(driver_error(code), "http://server"),
    ]
    assert {type(error) for error in errors} == {StoreUnavailable}


@pytest.mark.parametrize(
    ("code", "message"),
    [
        (243, "Cannot reserve 1.00 MiB, not enough space"),
        (75, "Cannot write to file data.bin: errno: 28, strerror: No space left on device"),
        (1001, "filesystem error: in create_directories: Disk quota exceeded"),
    ],
)
def test_full_disk_is_retryable_and_has_a_plain_message(code, message):
    for error in (query_error(driver_error(code, message)), insert_error(driver_error(code, message))):
        assert isinstance(error, StoreUnavailable)
        assert str(error).startswith("the disk of the store is full")


def test_text_in_a_query_is_not_taken_for_a_full_disk():
    assert not isinstance(query_error(driver_error(427, "cannot compile (No space left on device")), StoreUnavailable)


def test_server_that_dies_during_a_statement_is_not_taken_for_invalid_data():
    error = driver_error(32, "Attempt to read after eof: while receiving packet from 127.0.0.1:9000")
    assert {type(query_error(error)), type(insert_error(error))} == {StoreUnavailable}
    assert type(insert_error(driver_error(32, "Attempt to read after eof"))) is DataRefused


@pytest.mark.parametrize("code", [164, 497])
def test_missing_privilege_is_permanent_and_names_the_option(code):
    error = query_error(driver_error(code, "it's necessary to have the grant INSERT ON leases"))
    assert type(error) is StoreError
    assert "(`store_user`) lacks a privilege" in str(error)
    assert "INSERT ON leases" in str(error)


@pytest.mark.parametrize("code", [167, 168])
def test_statement_that_is_too_deep_or_too_long_is_a_query_that_is_too_large(code):
    assert type(query_error(driver_error(code))) is ParametersTooLarge


def test_memory_limit_of_the_server_is_retryable():
    assert type(query_error(driver_error(241, SERVER_LIMIT))) is StoreUnavailable
    assert type(query_error(driver_error(241, QUERY_LIMIT))) is QueryTooLarge


@pytest.mark.parametrize("code", [53, 60, 70, 117, 241, 349, 434, 435, 437, 516])
def test_insert_errors_with_other_causes_than_data_are_retryable(code):
    assert type(insert_error(driver_error(code))) is StoreUnavailable


@pytest.mark.parametrize(
    ("status", "error_type"), [(413, RequestTooLarge), (414, DataRefused), (431, DataRefused), (502, StoreUnavailable)]
)
def test_proxy_errors_are_classified_by_status(status, error_type):
    response = driver_error(None, f"HTTP driver received HTTP status {status}, server response: <html>413</html>")
    assert type(insert_error(response)) is error_type


@pytest.mark.parametrize("code", [192, 193, 497, 516])
def test_denied_access_is_not_retryable(code):
    assert type(open_error(driver_error(code), "http://server")) is StoreError


@pytest.mark.slow
def test_engine_reports_which_memory_limit_was_reached(tmp_path):
    config = StoreConfig(engine=EmbeddedConfig(path=tmp_path / "engine", memory=300 << 20))
    with closing(open_store(config)) as store:

        async def query(memory):
            await store.queries.rows(
                "SELECT length(groupArray(number)) FROM numbers(200000000)", limits=QueryLimits(memory=memory)
            )

        for memory, error_type in ((50 << 20, QueryTooLarge), (8 << 30, StoreUnavailable)):
            with pytest.raises(error_type):
                anyio.run(query, memory)


@pytest.mark.slow
def test_vanished_server_is_reported_briefly(tmp_path):
    segment = tmp_path / "segment"
    segment.write_bytes(frame(request({"web": [span()]}).SerializeToString()))
    copy_schema(tmp_path / "front/engine")
    with running_front(tmp_path / "front") as url:
        store = open_store(StoreConfig(engine=ServerConfig(url=url)))
        store.insert_segment(segment, "first")
    for call in (lambda: store.rows("SELECT 1"), lambda: store.insert_segment(segment, "segment")):
        with pytest.raises(StoreUnavailable, match=r"^the store cannot be reached: Connection refused$"):
            call()
    with pytest.raises(StoreUnavailable, match=rf"^cannot open the store at {url}: Connection refused$"):
        open_store(StoreConfig(engine=ServerConfig(url=url)))
    store.close()
