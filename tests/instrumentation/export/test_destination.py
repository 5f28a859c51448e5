import pytest
from spanhouse_instrumentation.export.destination import Destination, read_destinations

PREFIX = "OTEL_EXPORTER_OTLP_"


def test_default_endpoint_is_localhost():
    assert read_destinations({}) == [Destination(url="http://localhost:4318/v1/traces")]


def test_path_is_added_to_base_urls_only():
    base = {PREFIX + "ENDPOINT": "https://collector/otlp/"}
    with_traces_endpoint = {**base, PREFIX + "TRACES_ENDPOINT": "http://traces:9/in"}

    assert [destination.url for destination in read_destinations(base)] == ["https://collector/otlp/v1/traces"]
    assert [destination.url for destination in read_destinations(with_traces_endpoint, ["http://b:1"])] == [
        "http://traces:9/in",
        "http://b:1/v1/traces",
    ]


def test_grpc_urls_are_unchanged_and_compression_is_optional():
    environment = {PREFIX + "ENDPOINT": "https://collector:4317", PREFIX + "COMPRESSION": "gzip"}

    assert read_destinations({}, is_grpc=True) == [Destination(url="http://localhost:4317", gzip=False, is_grpc=True)]
    assert read_destinations(environment, ["http://other:1"], is_grpc=True) == [
        Destination(url="https://collector:4317", is_grpc=True),
        Destination(url="http://other:1", is_grpc=True),
    ]


def test_variables_for_traces_take_precedence():
    [destination] = read_destinations(
        {
            PREFIX + "HEADERS": "authorization=Bearer%20all",
            PREFIX + "TRACES_HEADERS": "Authorization=Bearer%20traces,x-tenant=shop",
            PREFIX + "TIMEOUT": "3000",
            PREFIX + "TRACES_TIMEOUT": "2500",
            PREFIX + "CERTIFICATE": "/all.pem",
            PREFIX + "CLIENT_CERTIFICATE": "/client.pem",
            PREFIX + "TRACES_CLIENT_KEY": "/client.key",
            PREFIX + "COMPRESSION": "none",
        }
    )

    assert destination == Destination(
        url="http://localhost:4318/v1/traces",
        headers={"authorization": "Bearer traces", "x-tenant": "shop"},
        timeout=2.5,
        certificate="/all.pem",
        client_certificate="/client.pem",
        client_key="/client.key",
        gzip=False,
    )


@pytest.mark.parametrize("url", ["collector:4318", "grpc://collector", "http://", "http://host:port", "http://[::1"])
def test_invalid_endpoint_is_logged_and_ignored(url, caplog):
    destinations = read_destinations({PREFIX + "TRACES_ENDPOINT": url}, ["http://other"])

    assert [destination.url for destination in destinations] == ["http://other/v1/traces"]
    assert [url in message for message in caplog.messages] == [True]


def test_replacement_of_invalid_endpoint_is_logged(caplog):
    [destination] = read_destinations({PREFIX + "ENDPOINT": "127.0.0.1:4318"})

    assert destination.url == "http://localhost:4318/v1/traces"
    assert caplog.messages[-1].endswith("sending traces to http://localhost:4318")


@pytest.mark.parametrize("value", ["soon", "0", "-1", "inf", "nan"])
def test_invalid_timeout_is_logged_and_ignored(value, caplog):
    [destination] = read_destinations({PREFIX + "TIMEOUT": value})

    assert destination.timeout == 10
    assert [f"TIMEOUT={value}" in message for message in caplog.messages] == [True]


def test_name_hides_secrets_and_key_identifies_tenant():
    first = Destination(url="https://user:secret@collector/v1/traces?key=secret", headers={"x-tenant": "one"})
    second = Destination(url=first.url, headers={"x-tenant": "two"})

    assert first.name == "https://collector/v1/traces"
    assert first.key != second.key
    assert first.key == Destination(url=first.url, headers={"x-tenant": "one"}, timeout=3).key
