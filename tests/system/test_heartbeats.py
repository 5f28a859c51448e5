"""Jobs that report to a real server, and its public status page, with `access: required`."""

import json
import re
import signal
import subprocess
import sys
from xml.etree import ElementTree

import pytest

from tests.agent.checks.servers import closed_port
from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.service.files import write_files
from tests.support.children import Child
from tests.support.command import http_request, invoke_command, running_server
from tests.support.polling import eventually

pytestmark = pytest.mark.slow

ODD_NAME = "<b>é & ?#%"
CHECKS = {
    "checks": {
        **{name: {"heartbeat": "1d"} for name in ("backup", "wrapped", "verbose", "retried")},
        "posted": {"heartbeat": "daily", "post_only": True},
        "silent": {"heartbeat": "1s", "public": True},
        "planned": {"heartbeat": "1s", "public": True, "service": "billing"},
        ODD_NAME: {"heartbeat": "@yearly", "public": True, "labels": {"team": "storage"}},
        "port": {"tcp": "127.0.0.1:1", "paused": True},
    },
    "tenants": {"blog": {"checks": {"export": {"heartbeat": "1d"}}}},
}


@pytest.fixture(scope="module")
def webhook():
    with http_recipient() as recipient:
        yield recipient


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    directory = tmp_path_factory.mktemp("heartbeats")
    for tenant in ("default", "blog"):
        key = invoke_command("keys", "add", f"--keys-file={directory}/keys", f"--tenant={tenant}", tenant).stdout
        (directory / f"{tenant}.key").write_text(key.strip())
    return directory


@pytest.fixture(scope="module")
def server(directory, webhook):
    (directory / "checks.yaml").write_text(json.dumps(CHECKS))
    window = {"matchers": ["service=billing"], "time_intervals": ["always"]}
    alerting = write_files(directory, webhook.url, route={"group_interval": "1s"}, maintenance=[window])
    routing = json.loads((directory / "alertmanager.yml").read_text())
    routing["time_intervals"] = [{"name": "always", "time_intervals": [{"weekdays": ["sunday:saturday"]}]}]
    (directory / "alertmanager.yml").write_text(json.dumps(routing))
    flags = [f"--checks-file={directory}/checks.yaml", f"--alerting-file={alerting}", f"--keys-file={directory}/keys"]
    with running_server("up", directory / "data", *flags, "--access=required", "--metrics-segment-age=200ms") as server:
        yield server


def report(server, path, method="GET", body=None, tenant="default", **headers):
    if tenant:
        headers["authorization"] = f"Bearer {(server.data_dir.parent / f'{tenant}.key').read_text()}"
    status, text = http_request(server.addresses["otlp_http"], method, f"/heartbeat/{path}", body, headers)
    return status, text.decode()


def details(server, name, tenant="default"):
    token = (server.data_dir / "owner.token").read_text().strip()
    headers = {"authorization": f"Bearer {token}", "x-scope-orgid": tenant}
    return json.loads(server.get(f"/api/v1/checks/{name}", headers=headers)[1])


def last_run(server, name):
    return details(server, name)["check"]["locations"][0]


def job(server, name, *command, collectors=None, key="default.key", **options):
    flags = [f"--collector={collectors or server.http_url}", f"--key-file={server.data_dir.parent / key}"]
    arguments = [sys.executable, "-m", "spanhouse_agent", "job", name, *flags, "--", *command]
    return Child(arguments, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, **options)


def test_reports_change_the_state(server):
    reports = [("POST", "/fail", "down"), ("HEAD", "", "up"), ("PUT", "/3", "down"), ("GET", "/0", "up")]
    for method, suffix, state in reports:
        output = b"password=" + b"x" * 200_000 + b"\ndisk full\n" if method == "PUT" else None
        assert report(server, f"backup{suffix}", method, output)[0] == 200
        eventually(lambda state=state: last_run(server, "backup")["state"] == state)
    messages = [failure["message"] for failure in details(server, "backup")["failures"]]
    assert messages == ["the run failed with exit code 3: disk full", "the run failed with exit code 1"]


def test_id_pairs_an_end_with_its_start(server):
    for path in ("start?rid=a", "1?rid=b"):
        assert report(server, f"posted/{path}", "POST")[0] == 200
    eventually(lambda: last_run(server, "posted")["state"] == "down")
    assert last_run(server, "posted")["duration_ns"] is None
    report(server, "posted", "POST", **{"x-run-id": "a"})
    assert eventually(lambda: last_run(server, "posted")["duration_ns"])


@pytest.mark.parametrize(
    ("output", "stored"),
    [
        ("first\n" + "x " * 800 + "error\n\n", "x " * 800 + "error"),
        ("error" + " word" * 100_000, "error" + " word" * 599 + " …"),
        ("progress\r" * 1000 + "error\r\n", "progress\n" * 19 + "error"),
        ("error" + " word" * 300 + "\nAborted\n", "error" + " word" * 300 + "\nAborted"),
        ("\x1b[2K\x1b[1;31merror\x1b(B\x1b[m\tin \x1b]8;;file:///a\x1b\\a\x1b]8;;\x07\n", "error\tin a"),
        ("\x8b\x1f\x00abc\x01\xffconnection lost\n", "[binary data]connection lost"),
        ("ungültige Länge", "ung\ufffdltige L\ufffdnge"),
    ],
    ids=["long line", "very long line", "carriage returns", "long and short", "colours", "binary", "Latin-1"],
)
def test_failure_keeps_its_last_lines(server, output, stored):
    report(server, "verbose/1", "POST", output.encode("latin-1"))
    message = f"the run failed with exit code 1: {stored}"
    assert eventually(lambda: message in [failure["message"] for failure in details(server, "verbose")["failures"]])


def test_notification_has_the_output_of_a_job_whose_next_run_succeeds(server, webhook):
    with job(server, "retried", "sh", "-c", "echo no space left >&2; exit 3") as process:
        process.communicate()
    report(server, "retried")
    assert eventually(lambda: any("exit code 3: no space left" in str(request.json) for request in webhook.requests))


def test_key_selects_the_tenant(server):
    assert report(server, "export", tenant="blog") == (200, "OK\n")
    eventually(lambda: details(server, "export", "blog")["check"]["state"] == "up")


@pytest.mark.parametrize(
    ("path", "options", "status", "message"),
    [
        ("bakcup", {}, 404, "no heartbeat 'bakcup'; did you mean"),
        ("backup", {"tenant": "blog"}, 404, "the tenant blog has no heartbeat"),
        ("port", {}, 404, "has the type tcp"),
        ("backup/256", {}, 400, "an exit code up to 255"),
        ("backup?status=down", {}, 400, "/fail"),
        ("backup", {"method": "DELETE"}, 405, "GET, HEAD, POST"),
        ("posted", {}, 405, "report with POST"),
        ("backup", {"tenant": ""}, 401, "an API key is needed"),
        ("backup", {"sec-fetch-site": "cross-site"}, 403, "other sites"),
    ],
)
def test_wrong_report_is_explained(server, path, options, status, message):
    response = report(server, path, **options)
    assert (response[0], message in response[1]) == (status, True), response


def test_job_passes_streams_and_exit_code_on_and_reports_to_the_next_collector(server):
    with closed_port() as port:
        collectors = f"http://127.0.0.1:{port},{server.http_url}"
        command = ["sh", "-c", 'cat; echo "$0" >&2; exit 7', "--help"]
        with job(server, "wrapped", *command, collectors=collectors, stdin=subprocess.PIPE) as process:
            assert (process.communicate("input"), process.returncode) == (("input", "--help\n"), 7)
    eventually(lambda: last_run(server, "wrapped")["message"] == "the run failed with exit code 7")
    assert last_run(server, "wrapped")["duration_ns"] is not None


def test_job_runs_without_a_server_and_passes_signals_on(server):
    with (
        closed_port() as port,
        job(server, "wrapped", "sh", "-c", "echo ok; exec sleep 600", collectors=f"http://127.0.0.1:{port}") as process,
    ):
        assert process.stdout.readline() == "ok\n"
        process.send_signal(signal.SIGTERM)
        assert "cannot report the job wrapped" in process.communicate()[1]
    assert process.returncode == 143


@pytest.mark.parametrize(
    ("name", "key", "command", "code", "message"),
    [
        ("typo", "default.key", ["sh", "-c", ":"], 0, "has no heartbeat 'typo'"),
        ("wrapped", "missing.key", ["sh", "-c", "exit 5"], 5, "without reports"),
        ("wrapped", "default.key", ["no-such-program"], 127, "cannot run no-such-program"),
    ],
)
def test_job_explains_problems(server, name, key, command, code, message):
    with job(server, name, *command, key=key) as process:
        assert (message in process.communicate()[1], process.returncode) == (True, code)


def test_job_repeats_its_last_report(server):
    with http_recipient() as collector:
        statuses = iter([503, 503, 200])
        collector.respond = lambda request: (next(statuses), "")
        with job(server, "a b", "sh", "-c", ":", collectors=collector.url) as process:
            assert process.communicate() == ("", "")
    assert [request.path for request in collector.requests] == [f"/heartbeat/a%20b/{end}" for end in ("start", 0, 0)]


def test_status_page_has_only_names_and_states_of_public_checks(server):
    def states():
        return re.findall(r"<bdi>(.*?)</bdi>.*?<strong[^>]*>(\w+)", server.get("/public/status")[1].decode())

    assert report(server, "%3Cb%3E%C3%A9%20&%20%3F%23%25/9", "POST", b"cannot reach vault")[0] == 200
    expected = [("&lt;b&gt;é &amp; ?#%", "down"), ("planned", "maintenance"), ("silent", "down")]
    eventually(lambda: states() == expected)
    page = server.get("/public/status")[1].decode()
    assert re.findall("backup|export|yearly|billing|storage|vault|exit code|<script", page) == []
    assert server.get("/api/v1/checks")[0] == 401
    assert server.get("/public/status?tenant=blog") == server.get("/public/status?tenant=nobody")
    assert server.get("/public/status?tenant=blog")[0] == 404


def test_badges_exist_only_for_public_checks(server):
    def title(path):
        return ElementTree.fromstring(server.get(f"/public/badges/{path}")[1])[0].text

    eventually(lambda: title("silent") == "silent: down")
    assert title("%3Cb%3E%C3%A9%20&%20%3F%23%25").startswith(ODD_NAME)
    assert title("silent?show=uptime") in ("silent: no data", "silent: 0%")
    private, missing = (server.get(f"/public/badges/{name}") for name in ("backup", "nobody"))
    assert private == (404, missing[1].replace(b"nobody", b"backup"))


@pytest.mark.parametrize("method", ["GET", "HEAD"])
@pytest.mark.parametrize("path", ["status?fbclid=a&utm_source=b", "badges/silent?1700000000"])
def test_public_links_work_with_parameters_that_others_add(server, method, path):
    assert http_request(server.addresses["http"], method, f"/public/{path}", None, {})[0] == 200


def test_missed_run_causes_a_notification(server, webhook):
    def descriptions():
        alerts = (alert for request in webhook.requests for alert in request.json["alerts"])
        return [
            alert["annotations"]["description"] for alert in alerts if alert["labels"].get("check_name") == "silent"
        ]

    assert eventually(descriptions)[0].endswith("has not reported, nor has any other")
    assert "local agent" not in server.log
