"""amtool and Prometheus use the API of a server on the loopback interface."""

import json
import signal
import subprocess
from contextlib import asynccontextmanager

import httpx2
import pytest
import uvicorn

from tests.alerting.http_api.api import SECRET, create_alerting
from tests.query.http_api.live_server import serving
from tests.support.children import Child
from tests.support.polling import eventually
from tests.support.programs import require_program

pytestmark = pytest.mark.slow

RULES = """
groups:
  - name: test
    interval: 200ms
    rules: [{alert: Always, expr: vector(%s) > 0, labels: {severity: page}, annotations: {summary: "is {{ $value }}"}}]
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("programs")


@pytest.fixture(scope="module")
def url(folder, open_shared_store):
    with open_shared_store() as store:
        alerting, app = create_alerting(store, folder)

        @asynccontextmanager
        async def lifespan(_):
            await alerting.start()
            yield
            await alerting.stop()

        app.router.lifespan_context = lifespan
        with serving(uvicorn.Config(app, log_level="error", proxy_headers=False)) as url:
            yield url


@pytest.fixture
def amtool(url):
    def run(*arguments, output="json", succeeds=True):
        command = [require_program("amtool"), f"--alertmanager.url={url}/alertmanager", "-o", output, *arguments]
        result = subprocess.run(command, capture_output=True, text=True)
        assert (result.returncode == 0) == succeeds, result.stderr
        return result.stdout if succeeds else result.stderr

    return run


def test_amtool_adds_silences_and_queries_alerts(amtool):
    def active_alerts(*flags):
        return [alert["annotations"] for alert in json.loads(amtool("alert", "query", *flags, "host=~db-.*"))]

    amtool("alert", "add", "DiskFull", "host=db-1", "--annotation=summary=99 %")
    assert active_alerts() == [{"summary": "99 %"}]

    silence_id = amtool("silence", "add", "DiskFull", "host!~web-.*", "--author=ann", "--comment=new disk").strip()
    assert (active_alerts(), active_alerts("--silenced")) == ([], [{"summary": "99 %"}])

    amtool("silence", "update", silence_id, "--duration=5h", "--comment=slow disk")
    (silence,) = json.loads(amtool("silence", "query", "alertname=DiskFull"))
    assert (silence["id"], silence["createdBy"], silence["comment"]) == (silence_id, "ann", "slow disk")
    assert {"name": "host", "value": "web-.*", "isEqual": False, "isRegex": True} in silence["matchers"]

    amtool("silence", "expire", silence_id)
    assert active_alerts() == [{"summary": "99 %"}]
    assert silence_id in amtool("silence", "query", "--expired", output="extended")


def test_amtool_shows_the_reason_of_a_rejection(amtool):
    error = amtool("silence", "add", "host=~.*", "--author=ann", "--comment=all", succeeds=False)

    assert "must not match the empty string" in error


def test_amtool_reads_the_routes(amtool):
    configuration = amtool("config", "show", output="simple")

    assert "monday:friday" in configuration
    assert SECRET not in configuration
    assert '{severity="critical"}  continue: true  receiver: on-call' in amtool("config", "routes", "show")
    assert amtool("config", "routes", "test", "severity=critical", "team=db").strip() == "on-call,hook"


def test_alert_of_prometheus_fires_and_resolves(url, folder):
    def find_alert(state):
        assert prometheus.poll() is None, log.read_text()
        response = httpx2.get(
            f"{url}/api/v1/alerts", params={"state": state, "filter": "alertname=Always"}, timeout=None
        )
        return response.json()["alerts"]

    rules, config, log = folder / "rules.yaml", folder / "prometheus.yaml", folder / "prometheus.log"
    target = {"path_prefix": "/alertmanager", "static_configs": [{"targets": [url.removeprefix("http://")]}]}
    rules.write_text(RULES % 7)
    config.write_text(json.dumps({"rule_files": [str(rules)], "alerting": {"alertmanagers": [target]}}))
    command = [require_program("prometheus"), f"--config.file={config}", f"--storage.tsdb.path={folder / 'tsdb'}"]
    command += ["--web.listen-address=127.0.0.1:0", "--rules.alert.resend-delay=1s"]
    with log.open("wb") as output, Child(command, stderr=output) as prometheus:
        try:
            (firing,) = eventually(lambda: find_alert("firing"))
            rules.write_text(RULES % 0)
            prometheus.send_signal(signal.SIGHUP)
            (resolved,) = eventually(lambda: find_alert("resolved"))
        finally:
            prometheus.kill()

    assert (firing["severity"], firing["annotations"]) == ("critical", {"summary": "is 7"})
    assert "/graph?g0.expr=vector" in firing["generator_url"]
    assert resolved["fingerprint"] == firing["fingerprint"]
