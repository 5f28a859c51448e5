import pytest
from spanhouse_collector.quarantine import Quarantine, QuarantineKind
from spanhouse_collector.quarantine.entries import QuarantineDirectory
from spanhouse_server.maintenance.deletion.filters import find_texts, parse_filters
from spanhouse_server.maintenance.deletion.quarantine import QuarantineSearch
from spanhouse_storage.ingest.frame import encode_frame

from tests.server.deletion.personal_data import MARKER, Traffic, files_with
from tests.support.logs import logs_request, logs_segment, record
from tests.support.metrics import metrics_segment
from tests.support.spans import frame


def add(directory, signal, name, data):
    quarantine = Quarantine(directory / "quarantine" / signal)
    quarantine.open()
    return quarantine.add(name, data, kind=QuarantineKind.REFUSED, reason=f"cannot parse {MARKER}")


def fill(directory, tenant):
    traffic = Traffic()
    add(directory, "traces", "1.frame", frame(traffic.spans.SerializeToString(), tenant=tenant))
    add(directory, "logs", "2.frame", logs_segment([traffic.logs], tenant=tenant))
    return traffic


def count_items(directory):
    entries = QuarantineDirectory(directory / "quarantine").entries()
    return [sum(part.items for part, _ in entry.parts()) for entry in sorted(entries, key=lambda entry: entry.id)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("where", "spans", "logs"),
    [
        (MARKER.upper(), 8, 4),
        (f'user.email = "{MARKER}"', 1, 1),
        (f'to in ("{MARKER}", "x") or owner exists', 1, 1),
        ("user.id < 2", 1, 0),
        ('user.email != "x"', 1, 1),
        ('event."attempt" = 2', 1, 0),
        ('service in ("web") and not user.email exists', 4, 3),
        ('operation in ("call") or operation =~ "^ans"', 2, 0),
        ("not status = error", 5, 0),
        ("kind = root and duration <= 1ms", 8, 0),
        ('not body =~ "^log"', 0, 4),
    ],
)
def test_filter_selects_the_same_in_quarantine_as_in_tables(other, tmp_path, where, spans, logs):
    fill(tmp_path, "shop")
    filters = parse_filters(where)

    QuarantineSearch("shop", filters, find_texts(filters)).run(tmp_path / "quarantine", delete=True)

    answer = other.send("/deletions/preview", {"where": where})
    assert (answer["spans"], answer["log_records"]) == (spans, logs)
    assert count_items(tmp_path) == [11 - spans, 6 - logs]


def test_pairs_and_wrapped_members_leave_the_quarantine(tmp_path):
    selected = ["paid (user=u1), ok", {"log": '{"user":"u1"}'}, '2026-01-05T10:00:00Z stdout F a=1 user="\x1b[1mu1"']
    request = logs_request({"web": [record(body) for body in (*selected, "user=u12", "owner=u1")]})
    add(tmp_path, "logs", "1.frame", logs_segment([request], tenant="shop"))
    filters = parse_filters('user = "u1"')

    QuarantineSearch("shop", filters, find_texts(filters)).run(tmp_path / "quarantine", delete=True)

    assert count_items(tmp_path) == [2]


@pytest.mark.slow
def test_marker_leaves_requests_damaged_bytes_and_reasons(tenant, tmp_path):
    body = fill(tmp_path, tenant.name).spans.SerializeToString()
    add(tmp_path, "traces", "3.torn", frame(body, tenant=tenant.name)[:-9])
    foreign = frame(body, tenant="shop")
    shared = add(tmp_path, "traces", "4.frames", encode_frame(tenant.name, 1, b"\xff" + body) + foreign)
    add(tmp_path, "traces", "5.torn", foreign[:-9])
    assert tenant.send("/deletions/preview", {"where": MARKER})["quarantine_entries"] == 4
    assert len(files_with(tmp_path, MARKER)) == 10

    tenant.send("/deletions", {"where": MARKER})

    assert sorted(path.name for path in files_with(tmp_path, MARKER)) == ["4.frames", "5.json", "5.torn"]
    assert shared.read_bytes() == foreign


@pytest.mark.slow
def test_trace_service_and_tenant_leave_the_quarantine(tenant, tmp_path):
    traffic = fill(tmp_path, tenant.name)
    metrics = add(tmp_path, "metrics", "3.frame", metrics_segment([traffic.metrics], tenant=tenant.name))
    assert "quarantine entry 2" in str(tenant.send("/deletions/preview", {"where": 'pattern = "login"'})["notes"])

    tenant.send("/deletions", {"traces": [traffic.mixed.trace_id.hex()]})
    assert count_items(tmp_path)[:2] == [7, 5]
    tenant.send("/deletions", {"service": "cart"})
    assert (count_items(tmp_path)[:2], files_with(tmp_path, "cart"), metrics.exists()) == ([2, 3], [], True)
    tenant.send("/deletions", {"tenant": tenant.name})
    assert count_items(tmp_path) == []
