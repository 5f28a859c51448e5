import io
import os
import socket
import tomllib
from pathlib import Path

import pytest
from spanhouse_agent import __version__
from spanhouse_agent.command.main import main
from spanhouse_agent.command.options import OPTIONS, CannotStart, read_options

ROOT = Path(__file__).parents[3]


def read(tmp_path, text, environment=None, **flags):
    (file := tmp_path / "agent.yaml").write_text(text)
    return read_options(flags, {"XDG_STATE_HOME": str(tmp_path), **(environment or {})}, file)


@pytest.mark.parametrize(
    ("content", "name"),
    [("web-1\n", "web-1"), ("# by cloud-init\n\nweb-1 \n", "web-1"), ("", None), ("localhost.localdomain\n", None)],
)
def test_agent_in_a_container_takes_the_name_of_the_host(tmp_path, content, name):
    (tmp_path / "etc").mkdir()
    (tmp_path / "etc/hostname").write_text(content)
    options = read(tmp_path, f"host_root: {tmp_path}")
    assert options.host_name == options.location == (name or socket.gethostname())
    assert read(tmp_path, f"host_root: {tmp_path}", host_name="db").host_name == "db"


@pytest.mark.parametrize("name", ["system_interval", "network_interval"])
def test_interval_that_rules_cannot_follow_is_refused(tmp_path, name):
    assert getattr(read(tmp_path, f"{name}: 60"), name) == 60
    with pytest.raises(CannotStart, match=f"{name}: expected a duration from 1s to 1m: rules and dashboards"):
        read(tmp_path, f"{name}: 61s")


def test_file_is_read_as_people_write_it(tmp_path):
    options = read(
        tmp_path,
        """
        collectors: [https://a.example:4318/, "https://b.example/otlp/v1/metrics"]
        copies: [[https://c.example, https://d.example], https://e.example]
        key_file: agent.key
        region: no
        zone: 010
        address:
        interval: 1m
        scrapers: []
        processes: postgres, nginx
        spool_size: 1 GiB
        """,
    )
    assert options.collectors == ("https://a.example:4318", "https://b.example/otlp")
    assert options.copies == (("https://c.example", "https://d.example"), ("https://e.example",))
    assert (options.key_file, options.data_dir) == (tmp_path / "agent.key", tmp_path / "spanhouse-agent")
    assert (options.region, options.location, options.address) == ("no", "010", "")
    assert (options.interval, options.spool_size) == (60, 1 << 30)
    assert (options.scrapers, options.processes) == ((), ("postgres", "nginx"))


def test_flags_override_variables_which_override_the_file(tmp_path, caplog):
    variables = {"REGION": "b", "ZONE": "b", "TENANT": "", "COPIES": "http://a,http://b; http://c", "LOCATON": "x"}
    environment = {f"SPANHOUSE_AGENT_{name}": value for name, value in variables.items()}
    options = read(tmp_path, "{tenant: a, region: a, zone: a}", environment, zone="c")
    assert (options.tenant, options.region, options.zone) == ("a", "b", "c")
    assert options.copies == (("http://a", "http://b"), ("http://c",))
    assert "did you mean SPANHOUSE_AGENT_LOCATION?" in caplog.text


def test_coordinates_are_a_list_or_a_string(tmp_path):
    texts = ("coordinates: [-33.90, 0]", "coordinates: -33.9, 0")
    assert [read(tmp_path, text).coordinates for text in texts] == ["-33.9,0.0", "-33.9,0.0"]


def test_location_is_the_region_or_the_host_name_without_a_zone(tmp_path):
    assert [read(tmp_path, text).location for text in ("region: eu", "")] == ["eu", socket.gethostname()]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("collector: http://a", "there is no option 'collector'; did you mean collectors?"),
        ("collectors: mon.example:4318", "collectors: expected a URL"),
        ("collectors: ['http://user:secret@a:port']", "not 'a:port'"),
        ("location: a\ncollectors: [http://user:secret@a", "agent.yaml:2: invalid YAML"),
        ("- http://a", "expected options"),
        ("location: [a, b]", "location: expected a single value"),
        ('tenant: "a\\nb"', "tenant: expected at most 253 printable characters"),
        ("coordinates: 151.2,-33.9", "coordinates: expected a latitude from -90 to 90"),
        ("coordinates: 52,5,13,4", "such as 52.52,13.40"),
        ("coordinates: [nan, {a: b}]", "coordinates: expected"),
        ("interval: 0", "interval: expected a duration from 1s to 1h"),
        ("interval: often", "expected a duration, such as 30s, not 'often'"),
        ("spool_size: 64", "spool_size: expected at least 1MB"),
        ("targets: {a: b}", "targets: expected a list"),
    ],
)
def test_errors_name_the_option_and_hide_passwords(tmp_path, text, message):
    with pytest.raises(CannotStart) as error:
        read(tmp_path, text)
    assert message in str(error.value)
    assert "secret" not in str(error.value)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--config=missing.yaml"], "cannot read missing.yaml: No such file"),
        (["--key-file=missing"], "cannot read missing: No such file"),
        (["--key-file=text"], "text must contain only the key"),
        (["--ca-file=text"], "ca_file: cannot read certificates from text"),
        (["--tls-cert=text"], "tls_cert: cannot read a certificate"),
        (["--tls-key=text"], "tls_key is set without tls_cert"),
        (["--scrapers=gpu"], "there is no scraper 'gpu'"),
        (["--data-dir=text"], "cannot use the data directory text"),
        (["try"], "expected a check in JSON"),
    ],
)
def test_command_does_not_start_with_unusable_files(tmp_path, monkeypatch, capsys, arguments, message):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(os, "environ", dict(os.environ))
    monkeypatch.setattr("sys.stdin", io.StringIO("shop"))
    Path("text").write_text("a secret\n")
    assert main(["--collector=http://127.0.0.1:1", "--data-dir=data", *arguments]) == 2
    errors = capsys.readouterr().err
    assert message in errors
    assert "secret" not in errors


def test_collector_is_required(tmp_path, capsys):
    assert main([f"--data-dir={tmp_path}"]) == 2
    assert "no collector is set" in capsys.readouterr().err


def test_version_is_that_of_the_distribution():
    assert __version__ == tomllib.loads((ROOT / "agent/pyproject.toml").read_text())["project"]["version"]


def test_manual_describes_each_option():
    manual = (ROOT / "docs/reference/agent.md").read_text().partition("\n## Options")[2].partition("\n## ")[0]
    assert [name for name in OPTIONS if f"`{name}`" not in manual] == []
