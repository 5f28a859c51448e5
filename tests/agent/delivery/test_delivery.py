import gzip
import random
import threading
import time
from contextlib import ExitStack

import pytest
from google.rpc.status_pb2 import Status
from spanhouse_agent.delivery.access import CollectorAccess
from spanhouse_agent.delivery.compaction import merge_small_files
from spanhouse_agent.delivery.delivery import Delivery
from spanhouse_agent.delivery.encoding import encode_points
from spanhouse_agent.delivery.sample_encoding import RequestTemplate, Series
from spanhouse_agent.telemetry import Metric, Point, Span
from spanhouse_instrumentation.export.counts import ExportCounts
from spanhouse_instrumentation.export.request import compress
from spanhouse_instrumentation.export.spool import Spool
from spanhouse_instrumentation.export.spool_file import list_files

from tests.agent.collector import decode_points, running_collector
from tests.support.polling import MAX_SECONDS, eventually

RESOURCE = {"service.name": "spanhouse-agent"}
METRIC = Metric("test", "1", "")
SPAN = Span(name="GET", trace_id=bytes(range(16)), span_id=bytes(range(8)), start=1, end=2, attributes={})


@pytest.fixture
def stack():
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def collector(stack):
    return stack.enter_context(running_collector())


@pytest.fixture
def start(stack, tmp_path):
    def start(*lists, **credentials):
        urls = [[collector.url for collector in collectors] for collectors in lists]
        access = CollectorAccess(**credentials)
        delivery = Delivery(urls, access, directory=tmp_path / "spool", spool_size=1 << 20, resource=RESOURCE)
        delivery.start()
        stack.callback(delivery.close, MAX_SECONDS)
        return delivery

    return start


def send(delivery, *values, spans=()):
    delivery.emit([Point(METRIC, 1, value) for value in values], spans)
    delivery.send_now()


def values_at(collector):
    return sorted({point.as_double for point in collector.series("test")})


def store_on_disk(start, collector, *values):
    collector.status = 503
    delivery = start([collector])
    send(delivery, *values)
    delivery.close(MAX_SECONDS)
    collector.status = 200


def test_second_collector_gets_the_data_that_the_first_refuses(stack, start, collector):
    fallback = stack.enter_context(running_collector())
    collector.status = 503
    delivery = start([collector, fallback], tenant="shop")
    send(delivery, 1, spans=[SPAN])
    eventually(lambda: fallback.spans and delivery.last_delivery()[1])
    assert (values_at(fallback), delivery.last_delivery()[0], delivery.problems()) == ([1], fallback.url, [])
    assert {headers["x-scope-orgid"] for _, headers in fallback.requests} == {"shop"}


@pytest.mark.slow
def test_list_that_hangs_delays_no_copy_and_gets_its_data_later(stack, start, collector):
    copy = stack.enter_context(running_collector())
    collector.is_responding.clear()
    delivery = start([collector], [copy])
    for value in range(3):
        send(delivery, value)
        eventually(lambda value=value: value in values_at(copy))
    assert values_at(collector) == []
    collector.is_responding.set()
    eventually(lambda: values_at(collector) == [0, 1, 2])


@pytest.mark.slow
def test_data_waits_on_disk_until_the_key_file_is_corrected(start, collector, tmp_path):
    collector.key = "right"
    (key_file := tmp_path / "key").write_text("revoked\n")
    delivery = start([collector], key_file=key_file)
    send(delivery, 1, spans=[SPAN])
    eventually(delivery.stored_bytes)
    problem = f"cannot deliver to {collector.url}: HTTP 401: the key is missing, wrong or revoked"
    eventually(lambda: delivery.problems() == [problem])
    key_file.write_text("right\n")
    eventually(lambda: collector.spans and collector.points and not delivery.stored_bytes() and not delivery.problems())
    assert delivery.dropped() == {}


@pytest.mark.slow
@pytest.mark.parametrize("status", [301, 400, 403, 404, 500])
def test_errors_that_an_operator_can_correct_drop_nothing(start, collector, status):
    collector.status, collector.error = status, b"<html>The SSL certificate error</html>"
    delivery = start([collector])
    send(delivery, 1)
    eventually(lambda: delivery.stored_bytes() and f"HTTP {status}" in delivery.problems()[0])
    assert delivery.dropped() == {}


@pytest.mark.slow
def test_problem_does_not_repeat_the_key_that_a_server_quotes(start, collector, tmp_path):
    collector.status, collector.error = 403, Status(message="s3cret has expired").SerializeToString()
    (key_file := tmp_path / "key").write_text("s3cret")
    delivery = start([collector], key_file=key_file)
    send(delivery, 1)
    assert eventually(delivery.problems) == [f"cannot deliver to {collector.url}: HTTP 403: [key] has expired"]


def test_invalid_data_is_dropped_and_counted(start, collector):
    collector.status, collector.error = 400, Status(message="invalid protobuf").SerializeToString()
    delivery = start([collector])
    send(delivery, 1, 2)
    eventually(lambda: delivery.dropped() == {"refused": 2})
    assert delivery.stored_bytes() == 0


def test_claimed_file_of_a_killed_agent_goes_to_a_new_collector_in_parts(stack, start, collector, tmp_path):
    store_on_disk(start, collector, *range(5))
    for file in list_files(tmp_path / "spool", abandoned_before=0):
        file.claim(time.time())
    other = stack.enter_context(running_collector())
    other.max_points = 2
    start([other])
    eventually(lambda: values_at(other) == [0, 1, 2, 3, 4])


@pytest.mark.slow
def test_close_stores_a_request_without_response_and_the_queue(start, collector, tmp_path):
    collector.is_responding.clear()
    delivery = start([collector])
    send(delivery, 1)
    eventually(lambda: collector.requests)
    send(delivery, 2)
    delivery.close(1)
    eventually(lambda: sum(file.spans for file in list_files(tmp_path / "spool", abandoned_before=0)) == 2)
    collector.is_responding.set()


def create_spool(directory, max_size=1 << 20):
    return Spool(directory, "0" * 12, max_size=max_size, max_age=1e9, claim_duration=3600, counts=ExportCounts())


@pytest.mark.slow
def test_two_weeks_of_full_reports_fit_into_the_default_spool_in_whole_blocks(tmp_path):
    spool, numbers, reports = create_spool(tmp_path / "spool"), random.Random(1), 96
    metrics = [Metric(f"system.metric.{number}", "By", f"Description {numbers.random()}") for number in range(25)]
    for report in range(reports):
        at = 1_800_000_000_000_000_000 + report * 30_000_000_123
        points = [
            Point(metric, at, numbers.randrange(1 << 32), {"device": f"disk{number}"})
            for metric in metrics
            for number in range(4)
        ]
        assert spool.store(compress(encode_points(RESOURCE, points).body), len(points))
        merge_small_files(spool)
    files = spool.list_unclaimed()
    stored = [point for file in files for point in decode_points(gzip.decompress(file.path.read_bytes()))]
    assert len(stored) == sum(file.spans for file in files) == reports * 100
    assert len({point.time_unix_nano for _, point, _ in stored}) == reports
    blocks = sum(-(-file.size // 4096) for file in files)
    assert blocks * 4096 / reports * (14 * 2880) < 64 << 20


def test_files_stay_if_the_merged_one_cannot_be_written(tmp_path):
    spool = create_spool(tmp_path / "spool")
    for value in range(20):
        spool.store(compress(encode_points(RESOURCE, [Point(METRIC, 1, value)]).body), 1)
    merge_small_files(create_spool(tmp_path / "spool", max_size=10))
    assert len(spool.list_unclaimed()) == 20


def test_points_do_not_wait_for_a_request_with_scraped_samples(start, collector):
    has_arrived, may_finish = threading.Event(), threading.Event()
    respond = collector.respond

    def hold_samples(path, headers, body):
        if b"{prometheus}" in gzip.decompress(body):
            has_arrived.set()
            may_finish.wait(MAX_SECONDS)
        return respond(path, headers, body)

    collector.respond = hold_samples
    delivery = start([collector], timeout=MAX_SECONDS)
    delivery.emit_samples([RequestTemplate([Series.create("up", {})], {}).fill([1], [1])])
    delivery.send_now()
    assert has_arrived.wait(MAX_SECONDS)
    send(delivery, 1)
    eventually(lambda: values_at(collector))
    assert not collector.series("up")
    may_finish.set()
    eventually(lambda: collector.series("up"))
