"""Scrapes of a server on loopback, from the configuration file to the OTLP request."""

import asyncio
import gzip
import json
import math
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler

import pytest
import trustme
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from spanhouse_agent.checks.resolver import Resolver
from spanhouse_agent.checks.targets import Targets
from spanhouse_agent.command.scrape_targets import read_targets
from spanhouse_agent.prometheus.samples import SampleReader
from spanhouse_agent.prometheus.scraper import TargetScraper
from spanhouse_collector.transports.remote_write.families import is_counter
from spanhouse_storage.semantics.metric_units import REMOTE_WRITE

from tests.agent.checks.servers import has_ipv6, replying, serving
from tests.agent.collector import attributes_of, decode_points

NOW = 1_800_000_000_000
STALE = "stale"


class Exporter:
    """A target with its scraper. report: the values of `up` and `scrape_*` in the last scrape."""

    def __init__(self, directory, stack):
        self.directory, self.stack = directory, stack
        self.requests = []

    def start(self, host="127.0.0.1", certificate=None, handler=None, defaults=None, **job):
        exporter = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                exporter.requests.append((self.path, self.headers))
                status, headers, body = exporter.response
                self.send_response_only(302 if self.path == "/moved" else status)
                for name, value in {"Location": "/metrics", "Content-Length": len(body), **headers}.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(body)

        port = self.stack.enter_context(serving(handler or Handler, host.strip("[]"), certificate))
        job |= {"job_name": "shop", "static_configs": [{"targets": [f"{host}:{port}"], "labels": {"instance": "web"}}]}
        defaults = {"scrape_interval": "1h", "scrape_timeout": "1h", **(defaults or {})}
        file = self.directory / "prometheus.yml"
        file.write_text(json.dumps({"global": defaults, "scrape_configs": [job]}))
        [self.target] = read_targets(file)
        self.scraper = TargetScraper(self.target, Resolver(Targets(())), asyncio.Lock())
        return self

    def scrape(self, body, status=200, headers=None):
        """Return the name, the labels that the target lacks, the value, and any own timestamp of each sample."""
        self.response = status, headers or {}, body
        self.request = b"".join(batch.body for batch in asyncio.run(self.scraper.scrape(NOW * 10**6)))
        samples, self.report = [], {}
        for name, point, _ in decode_points(self.request):
            labels = dict(attributes_of(point).items() - self.target.labels.items())
            timestamps = {point.time_unix_nano // 10**6} - {NOW}
            if name == "up" or name.startswith("scrape_"):
                self.report[name] = point.as_double
            else:
                samples.append((name, labels, STALE if point.flags else point.as_double, *timestamps))
        return samples


@pytest.fixture
def exporter(tmp_path):
    with ExitStack() as stack:
        yield Exporter(tmp_path, stack)


@pytest.mark.parametrize(
    ("text", "sample"),
    [
        ("\ufeff# HELP a b\r\n\r\n  # c\r\na 1\r\n", ("a", {}, 1)),
        (' \ta:b { c = "d" , }\t1e3  ', ("a:b", {"c": "d"}, 1000)),
        ('a{b=""}-Inf', ("a", {}, -math.inf)),
        ("a{} NaN", ("a", {}, pytest.approx(math.nan, nan_ok=True))),
        (r'a{b="} 1 # \"\n\\n\d,",c="é\\"} 2', ("a", {"b": '} 1 # "\n\\n\\d,', "c": "é\\"}, 2)),
        ('{"größe.{x}", "a=b"="c"} 1', ("größe.{x}", {"a=b": "c"}, 1)),
        ("a 1 1700000000123", ("a", {}, 1, 1700000000123)),
        ("a 1\t1700000000123\r\n", ("a", {}, 1, 1700000000123)),
        ("a 1 -5", ("a", {}, 1, 0)),
        ('a{b="1",c="2"} 1\na{c="2",b="1"} 2', ("a", {"b": "1", "c": "2"}, 1)),
        ('a{job="x",exported_job="y"} 1', ("a", {"exported_job": "y", "exported_exported_job": "x"}, 1)),
    ],
)
def test_new_and_cached_series_give_the_same_sample(exporter, text, sample):
    exporter.start()
    assert exporter.scrape(text.encode()) == [sample]
    assert exporter.scrape(text.encode()) == [sample]
    assert (exporter.report["up"], exporter.report["scrape_series_added"]) == (1, 0)


def test_openmetrics_has_seconds_and_exemplars(exporter):
    body = b'a_total{b="c"} 1 1700000000.5 # {trace_id="1"} 2 3\n# EOF\n'
    headers = {"Content-Type": "application/openmetrics-text; version=1.0.0"}
    assert exporter.start().scrape(body, headers=headers) == [("a_total", {"b": "c"}, 1, 1700000000500)]


def test_metrics_have_the_form_of_remote_write(exporter):
    exporter.start().scrape(b"# HELP a One\\ntwo\na_sum 1\na_count 1\na_bucket 1\nb_total 1\n# TYPE c untyped\nc 1")
    metrics = ExportMetricsServiceRequest.FromString(exporter.request).resource_metrics[0].scope_metrics[0].metrics
    assert [metric.description for metric in metrics[:5]] == ["One\ntwo"] * 3 + [""] * 2
    for metric in metrics:
        assert (metric.unit, metric.sum.is_monotonic) == (REMOTE_WRITE, is_counter(metric.name.encode()))


def test_samples_and_their_stale_markers_have_the_declared_type(exporter):
    types = {"queue_count": "gauge", '"a.b"': "counter", "c": "counter", "d": "gaugehistogram", "e": "summary"}
    expected = {"queue_count": False, "a.b": True, "c_total": True, "d_bucket": False, "e": False, "e_count": True}
    lines = [*(f"#\tTYPE {name}  {kind}" for name, kind in types.items()), *(f'{{"{name}"}} 1' for name in expected)]
    exporter.start()
    for body in ("\r\n".join(lines).encode(), b""):
        exporter.scrape(body)
        metrics = ExportMetricsServiceRequest.FromString(exporter.request).resource_metrics[0].scope_metrics[0].metrics
        assert {metric.name: metric.sum.is_monotonic for metric in metrics} == expected


@pytest.mark.parametrize("order", [1, -1])
def test_gauge_and_counter_may_be_declared_with_the_same_name(exporter, order):
    families = [b"# TYPE a gauge\na 1\n", b"# TYPE a counter\na_total 1\n"]
    exporter.start().scrape(b"".join(families[::order]))
    metrics = ExportMetricsServiceRequest.FromString(exporter.request).resource_metrics[0].scope_metrics[0].metrics
    assert {metric.name: metric.sum.is_monotonic for metric in metrics} == {"a": False, "a_total": True}


def test_only_the_current_reason_of_a_failure_is_reported(exporter):
    def reasons(*response):
        exporter.scrape(*response)
        points = [point for name, point, _ in decode_points(exporter.request) if name == "scrape_failed"]
        return {attributes_of(point)["scrape_error"][:17]: STALE if point.flags else 1 for point in points}

    exporter.start()
    assert reasons(b"", 500) == {"the status is 500": 1}
    assert reasons(b"", 401) == {"the status is 500": STALE, "the status is 401": 1}
    assert "of job 'shop': the status is 401" in exporter.scraper.problem
    assert reasons(b"<html>") == {"the status is 401": STALE, "the line '<html>'": 1}
    assert reasons(b"<body>") == {"the line '<html>'": 1}
    assert reasons(b"a 1") == {"the line '<html>'": STALE}
    assert (reasons(b"a 1"), exporter.scraper.problem) == ({}, "")


def test_job_decides_about_labels_and_timestamps(exporter):
    defaults = {"external_labels": {"site": "eu", "tier": "1"}}
    exporter.start(honor_labels=True, honor_timestamps=False, defaults=defaults)
    assert exporter.scrape(b'a{job="x",site="us"} 1 5') == [("a", {"job": "x", "site": "us", "tier": "1"}, 1)]


def test_only_vanished_series_without_timestamps_end(exporter):
    exporter.start().scrape(b'# HELP a old\na{b="1",c="2"} 1\ngone 1\ndated 1 5')
    body, sample = b'# HELP a new\na{c="2",b="1"} 2', ("a", {"b": "1", "c": "2"}, 2)
    assert exporter.scrape(body) == [sample, ("gone", {}, STALE)]
    assert exporter.scrape(body) == [sample]


@pytest.mark.parametrize(
    ("response", "cause"),
    [
        ((b"a 1", 500), "the status is 500"),
        ((b"a 1\n<html>",), "the line '<html>' is invalid"),
        ((b"a one",), "the line 'a one' is invalid"),
        ((b"a 1 Inf",), "the line 'a 1 Inf' is invalid"),
        ((b'a{b="1",b="2"} 1',), "'b' is empty or repeated"),
        ((b'a{b="\xff"} 1',), "not UTF-8"),
        ((b"a 1", 200, {"Content-Length": 9}), "before the end of the response"),
        ((gzip.compress(b"a 1\n")[:-8], 200, {"Content-Encoding": "gzip"}), "not valid gzip"),
        ((b"a 1\nb 1\nc 1",), "sample_limit of 2"),
        ((b"\n" * 2000,), "body_size_limit of 1024"),
        ((gzip.compress(b"\n" * 2000), 200, {"Content-Encoding": "gzip"}), "body_size_limit of 1024"),
    ],
)
def test_failed_scrape_ends_all_series_and_is_logged_once(exporter, caplog, response, cause):
    exporter.start(sample_limit=2, body_size_limit="1KB").scrape(b"a 1")
    assert exporter.scrape(*response) == [("a", {}, STALE)]
    assert exporter.scrape(*response) == []
    assert exporter.report["up"] == 0
    assert caplog.text.count(cause) == 1
    assert exporter.scrape(b"a 2") == [("a", {}, 2)]


def test_silent_target_is_down_after_the_timeout(exporter, caplog):
    exporter.start(handler=replying(stays=True), scrape_timeout="10ms").scrape(b"")
    assert exporter.report["up"] == 0
    assert "within 0.01 s" in caplog.text


@pytest.mark.parametrize(("encoding", "encode"), [("identity", bytes), ("gzip", gzip.compress)])
def test_redirected_response_may_be_larger_than_that_of_a_check(exporter, encoding, encode):
    body = encode(b"#" * 2**21 + b"\na 1")
    exporter.start(metrics_path="/moved", body_size_limit=0)
    assert exporter.scrape(body, headers={"Content-Encoding": encoding}) == [("a", {}, 1)]


@pytest.mark.skipif(not has_ipv6(), reason="this machine has no IPv6")
def test_target_may_have_an_ipv6_address(exporter):
    assert exporter.start("[::1]").scrape(b"a 1") == [("a", {}, 1)]


@pytest.mark.parametrize(
    ("job", "header"),
    [
        ({"basic_auth": {"username": "me", "password_file": "secret"}}, "Basic bWU6bmV3"),
        ({"authorization": {"type": "Token", "credentials_file": "secret"}}, "Token new"),
        ({"bearer_token": "fixed"}, "Bearer fixed"),
    ],
)
def test_current_credentials_are_sent_over_tls(exporter, tmp_path, job, header):
    authority = trustme.CA()
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    exporter.start(
        certificate=authority.issue_cert("127.0.0.1"), scheme="https", tls_config={"ca_file": "ca.pem"}, **job
    )
    for secret in ("old\n", "new\n"):
        (tmp_path / "secret").write_text(secret)
        assert exporter.scrape(b"a 1") == [("a", {}, 1)]
    assert exporter.requests[-1][1]["Authorization"] == header


def test_values_stay_with_their_series_when_a_large_response_changes(exporter):
    exporter.start()
    for offset, numbers in enumerate([range(1100), range(1100), [7, *range(1100)]]):
        body = b"".join(b'a{b="%060d"} %d\n' % (number, number + offset) for number in numbers)
        values = [(int(labels["b"]), value) for _, labels, value in exporter.scrape(body)]
        assert sorted(values) == [(number, number + offset) for number in range(1100)]


def test_other_tasks_run_while_a_large_response_is_parsed(exporter):
    body = b"".join(b'a{b="%0100d"} 1\n' % index for index in range(2000))

    async def count_turns():
        reading = asyncio.create_task(SampleReader(exporter.start().target).read(body, "", NOW))
        turns = 0
        while not reading.done():
            turns += 1
            await asyncio.sleep(0)
        assert reading.result().samples == 2000
        return turns

    assert asyncio.run(count_turns()) > 10
