from pathlib import Path

import pytest
from spanhouse_server.configuration.loading import load
from spanhouse_server.configuration.settings import OPTIONS
from spanhouse_server.errors import ConfigurationError


@pytest.fixture
def write_file(tmp_path):
    def write(text):
        path = tmp_path / "spanhouse.yaml"
        path.write_text(text)
        return path

    return write


def load_errors(flags=None, config=None, environment=None):
    with pytest.raises(ConfigurationError) as error:
        load(flags or {}, config, environment or {})
    return str(error.value).splitlines()


def value_and_origin(configuration, name):
    return configuration.format(name), configuration.origins[name].place


def test_options_have_defaults():
    configuration = load({}, None, {})
    assert {origin.place for origin in configuration.origins.values()} == {"default"}
    assert value_and_origin(configuration, "otlp_grpc") == ("127.0.0.1:4317", "default")


def test_every_option_has_an_origin():
    assert list(load({}, None, {}).origins) == list(OPTIONS)


def test_flags_override_environment_which_overrides_file(write_file):
    config = write_file("query_timeout: 1s\nquery_rows: 1\nquery_threads: 3\n")
    environment = {"SPANHOUSE_QUERY_TIMEOUT": "2s", "SPANHOUSE_QUERY_ROWS": "2"}
    configuration = load({"query_timeout": "3s", "query_rows": None}, config, environment)
    assert [
        value_and_origin(configuration, name)
        for name in ("query_timeout", "query_rows", "query_threads", "query_clients")
    ] == [
        ("3s", "--query-timeout"),
        ("2", "SPANHOUSE_QUERY_ROWS"),
        ("3", f"{config}:3"),
        ("4", "default"),
    ]


def test_file_from_flag_overrides_file_from_environment(write_file, tmp_path):
    environment = {"SPANHOUSE_CONFIG": str(write_file("query_rows: 1"))}
    other = tmp_path / "other.yaml"
    other.write_text("query_rows: 2")
    assert load({}, None, environment).settings.query_rows == 1
    assert load({}, other, environment).settings.query_rows == 2


def test_empty_variable_counts_as_not_set():
    assert value_and_origin(load({}, None, {"SPANHOUSE_HTTP": ""}), "http") == ("127.0.0.1:8080", "default")


def test_file_can_be_empty(write_file):
    assert load({}, write_file("# nothing yet\n"), {}).settings.query_rows == 0


@pytest.mark.parametrize("text", ["yes", "on", "True", "1", '"true"'])
def test_yaml_values_are_read_as_text(write_file, text):
    assert load({}, write_file(f"store_verify: {text}"), {}).settings.store_verify is True


def test_password_that_looks_like_a_number_is_text(write_file):
    assert load({}, write_file("store_password: 0123"), {}).settings.store_password == "0123"


@pytest.mark.parametrize("null", ["null", "NULL", "~"])
def test_null_means_not_set(write_file, null):
    configuration = load({}, write_file(f"store_password: {null}\nzipkin: {null}\nquery_rows: {null}\n"), {})
    assert configuration.settings.store_password == ""
    assert configuration.settings.zipkin is None
    assert value_and_origin(configuration, "query_rows") == ("0", "default")


def test_quoted_null_and_blocks_are_text(write_file):
    assert load({}, write_file('store_password: "null"'), {}).settings.store_password == "null"
    assert load({}, write_file("store_password: |\n  secret\n"), {}).settings.store_password == "secret"


@pytest.mark.parametrize(
    ("name", "value"),
    [("data_dir", "$HOME/x"), ("data_dir", "${HOME}/x"), ("keys_file", "/etc/$NAME"), ("store_password", "${SECRET}"),
     ("store_user", "${USER}")],
)  # fmt: skip
def test_variables_in_values_are_rejected(write_file, name, value):
    for errors in (load_errors({name: value}), load_errors(config=write_file(f"{name}: {value}"))):
        assert "variables such as ${HOME} are not replaced" in errors[0]


def test_dollar_signs_in_paths_and_passwords_are_accepted(tmp_path):
    (tmp_path / "$HOME").mkdir()
    assert load({"data_dir": f"{tmp_path}/$HOME"}, None, {}).settings.data_dir == tmp_path / "$HOME"
    assert load({"data_dir": f"{tmp_path}/ca$h"}, None, {}).settings.data_dir == tmp_path / "ca$h"
    assert load({}, None, {"SPANHOUSE_STORE_PASSWORD": "pa$$w{o}rd"}).settings.store_password


def test_yaml_tags_are_rejected(write_file):
    (error,) = load_errors(config=write_file("store_password: !env PASSWORD"))
    assert "has the tag !env" in error


def test_secrets_are_hidden():
    configuration = load({}, None, {"SPANHOUSE_STORE_PASSWORD": "hunter2"})
    assert value_and_origin(configuration, "store_password") == ("********", "SPANHOUSE_STORE_PASSWORD")
    assert "hunter2" not in repr(configuration)
    assert "hunter2" not in load_errors({"http": "x"}, None, {"SPANHOUSE_STORE_PASSWORD": "hunter2"})


def test_data_dir_follows_the_xdg_specification(home, monkeypatch):
    assert load({}, None, {}).settings.data_dir == home / ".local/share/spanhouse"
    monkeypatch.setenv("XDG_DATA_HOME", "/srv/data")
    assert load({}, None, {}).settings.data_dir == Path("/srv/data/spanhouse")
    monkeypatch.setenv("XDG_DATA_HOME", "relative/is/invalid")
    assert load({}, None, {}).settings.data_dir == home / ".local/share/spanhouse"


def test_paths_are_resolved(home, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert load({"data_dir": "~/spans"}, None, {}).settings.data_dir == home / "spans"
    assert load({"data_dir": "spans"}, None, {}).settings.data_dir == tmp_path / "spans"


@pytest.mark.parametrize(
    ("name", "value", "expected"),
    [
        ("otlp_grpc", "4317", "HOST:PORT, such as"),
        ("otlp_http", "localhost:http", "HOST:PORT, such as"),
        ("http", "1.2.3.4:99999", "HOST:PORT, such as"),
        ("data_dir", " ", "the path of a directory"),
        ("store", "embeded", "embedded, or http[s]://HOST[:PORT]"),
        ("store", "tcp://clickhouse:9000", "embedded, or http[s]://HOST[:PORT]"),
        ("store", "http://user:secret@clickhouse:8123", "embedded, or http[s]://HOST[:PORT]"),
        ("store", "http://user:sec/r et@clickhouse:8123", "embedded, or http[s]://HOST[:PORT]"),
        ("store", "user:secret@clickhouse:8123", "embedded, or http[s]://HOST[:PORT]"),
        ("store", "http://clickhouse:8123/db", "embedded, or http[s]://HOST[:PORT]"),
        ("store", "http://clickhouse:99999", "embedded, or http[s]://HOST[:PORT]"),
        ("store_ca_cert", "/nowhere/ca.pem", "the path of a file that this user can read"),
        ("store_ca_cert", "/nowhere/ops@example/ca.pem", "the path of a file that this user can read"),
        ("store_password_file", "/nowhere/password", "the path of a file that this user can read"),
        ("store_verify", "maybe", "true or false"),
        ("engine_memory", "1MiB", "a size from 256MiB to 1TiB"),
        ("max_body", "ten", "a size from 1KiB to 1GiB"),
        ("segment_age", "1", "a time from 10ms to 1m with its unit"),
        ("segment_age", "2m", "a time from 10ms to 1m with its unit"),
        ("query_threads", "0", "a whole number from 1 to 256"),
        ("query_rows", "-1", "a whole number from 0 upwards"),
        ("query_rows", "many", "a whole number from 0 upwards"),
        ("query_rows", "1_000", "a whole number from 0 upwards"),
        ("query_rows", "+5", "a whole number from 0 upwards"),
        ("query_rows", "\u0665", "a whole number from 0 upwards"),  # 5 in Arabic digits
        ("log_level", "loud", "debug, info, warning or error"),
        ("log_format", "xml", "text or json"),
        ("upstream_interval", "30s", "1m, 2m, 3m"),
        ("upstream_interval", "7m", "1m, 2m, 3m"),
        ("upstream_group_by", "k8s.*", "exact names of attributes"),
        ("upstream_group_by", "service", "exact names of attributes"),
        ("upstream_tenant", "my shop", "the name of a tenant"),
    ],
)
def test_invalid_value_is_reported_with_the_expected_values(name, value, expected):
    (error,) = load_errors(environment={OPTIONS[name].env: value})
    shown = repr(value).replace("user:secret@", "***@").replace("user:sec/r et@", "***@")
    assert error.startswith(f"{OPTIONS[name].env}: invalid value {shown} for {name}; expected {expected}")


def test_invalid_value_is_reported_with_its_place(write_file):
    config = write_file("log_level: info\nlog_format: xml\n")
    assert load_errors({"log_level": "loud"}, config)[0].startswith("--log-level: invalid value 'loud' for log_level")
    assert load_errors({}, config)[0].startswith(f"{config}:2: invalid value 'xml' for log_format")


def test_all_errors_are_reported_at_once(write_file):
    config = write_file("query_rows: many\nno_such_option: 1\n")
    environment = {"SPANHOUSE_HTTP": "x", "SPANHOUSE_NONSENSE": "1"}
    assert len(load_errors({"log_level": "loud"}, config, environment)) == 5


@pytest.mark.parametrize(
    ("text", "line", "message"),
    [
        ("otlp_gprc: 127.0.0.1:1", 1, "unknown option 'otlp_gprc'; did you mean otlp_grpc?"),
        ("\n\ndata-dir: /tmp", 3, "unknown option 'data-dir'; did you mean data_dir?"),
        ("zzz: 1", 1, "unknown option 'zzz'"),
        ("log_file: /tmp/log", 1, "unknown option 'log_file'"),
        ("query_rows: [1, 2]", 1, "query_rows must be a single value; expected a whole number from 0 upwards"),
        ("sampling:\n  rate: 1", 1, "unknown option 'sampling'"),
        ("query_rows: 1\nquery_rows: 2", 2, "query_rows is already set at {path}:1"),
        ("- query_rows", 1, "the file must be a mapping of `name: value`"),
        ("query_rows: 1\n  query_threads: 2", 2, "invalid YAML: mapping values are not allowed here"),
        ("query_rows: 'open", 1, "invalid YAML: found unexpected end of stream"),
    ],
)
def test_errors_in_a_file_are_reported_with_their_line(write_file, text, line, message):
    config = write_file(text)
    assert load_errors({}, config) == [f"{config}:{line}: {message.format(path=config)}"]


def test_unreadable_file_is_reported(tmp_path):
    missing = tmp_path / "missing.yaml"
    assert load_errors({}, missing) == [f"{missing}: cannot read the configuration file: No such file or directory"]
    binary = tmp_path / "binary.yaml"
    binary.write_bytes(b"\xff\xfe\x00")
    assert load_errors({}, binary) == [f"{binary}: cannot read the configuration file: not UTF-8 text"]


def test_unknown_variable_is_reported_with_a_suggestion():
    assert load_errors(environment={"SPANHOUSE_DATADIR": "/x", "SPANHOUSE_SIZE": "1"}) == [
        "SPANHOUSE_DATADIR: unknown variable; did you mean SPANHOUSE_DATA_DIR?",
        "SPANHOUSE_SIZE: unknown variable",
    ]


def test_variables_of_kubernetes_services_are_ignored():
    environment = {
        "SPANHOUSE_PORT": "tcp://10.0.0.1:8080",
        "SPANHOUSE_SERVICE_HOST": "10.0.0.1",
        "SPANHOUSE_SERVICE_PORT_OTLP_GRPC": "4317",
        "SPANHOUSE_QUERY_SERVICE_PORT": "8080",
        "SPANHOUSE_QUERY_PORT_8080_TCP_ADDR": "10.0.0.1",
        "SPANHOUSE_QUERY_PORT_8080_TCP": "tcp://10.0.0.1:8080",
    }
    assert load({}, None, environment).settings == load({}, None, {}).settings


def test_password_and_password_file_exclude_each_other(tmp_path):
    secret = tmp_path / "secret"
    secret.write_text("hunter2\n")
    environment = {"SPANHOUSE_STORE_PASSWORD": "hunter3", "SPANHOUSE_STORE_PASSWORD_FILE": str(secret)}
    assert load_errors(environment=environment) == [
        "SPANHOUSE_STORE_PASSWORD_FILE: store_password_file and store_password (SPANHOUSE_STORE_PASSWORD) are both set"
    ]


def test_coarser_rollups_are_stored_at_least_as_long_as_finer_ones(write_file):
    assert load_errors({"retention_minutes": "3d"}, write_file("retention_hours: 2d")) == [
        "--retention-minutes: retention_minutes (3d) must be at least as long as retention_spans (7d)",
        "--retention-minutes: retention_hours (2d) must be at least as long as retention_minutes (3d)",
    ]


def test_default_periods_rise_with_the_retention_of_spans():
    settings = load({"retention_spans": "90d"}, None, {}).settings
    periods = settings.retention_important, settings.retention_minutes, settings.retention_hours
    assert [period // 86_400 for period in periods] == [90, 90, 365]
    assert load_errors({"retention_spans": "90d", "retention_important": "30d"}) == [
        "--retention-spans: retention_important (30d) must be at least as long as retention_spans (90d)"
    ]


def test_only_rollups_by_day_can_be_stored_forever():
    assert load({}, None, {}).settings.retention_days is None
    assert load({"retention_days": "500d"}, None, {}).settings.retention_days == 500 * 86_400
    (days_error,) = load_errors({"retention_days": "for a while"})
    assert days_error.endswith("such as 36h, 30d or 2w, or forever")
    (spans_error,) = load_errors({"retention_spans": "forever"})
    assert "a time from 1d to 366d" in spans_error


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        ({"cold_storage_policy": "tiered"}, "cannot start while S3 is down, and its backups would lack the cold parts"),
        ({"cold_after": "2d"}, "cold_after requires a ClickHouse server"),
        ({"store": "http://127.0.0.1:1", "cold_volume": "s3"}, "cold_volume requires cold_storage_policy"),
        ({"store": "http://127.0.0.1:1", "cold_storage_policy": "tiered", "cold_after": "7d"}, "must be shorter"),
    ],
)
def test_cold_storage_needs_a_server_a_policy_and_time(flags, message):
    with pytest.raises(ConfigurationError, match=message):
        load(flags, environment={})
