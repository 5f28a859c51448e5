import pytest

from tests.query.edge_rollup import roll_up
from tests.support.clock import NOW
from tests.support.spans import CLIENT, MILLISECOND, SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow

MINUTE = 60 * SECOND
HOUR = 60 * MINUTE
START = (NOW // MINUTE - 30) * MINUTE
LATER = START + 10 * MINUTE
WINDOWS = {"from": LATER, "to": LATER + 10 * MINUTE}
DIFF = "/api/v1/service-map/diff"


def build_export(service, version, spans):
    """Empty version: the resource does not say."""
    export = request({service: spans})
    attributes = {"service.version": version} if version else {}
    export.resource_spans[0].resource.attributes.extend(key_values({**attributes, "host.name": service + version}))
    return export


def build_call(start, client, server):
    """One calls the other: names and versions."""
    client_span = span(kind=CLIENT, start=start, parent=b"\1" * 8)
    server_span = span(kind=SERVER, start=start + MILLISECOND, parent=client_span)
    return [build_export(*client, [client_span]), build_export(*server, [server_span])]


def versions(client, server):
    return {"client": client, "server": server}


def by_server(edges):
    return {edge["edge"]["server"]: edge["versions"] for edge in edges}


def test_new_and_gone_edges_have_versions(service, tenant):
    database = span(kind=CLIENT, start=LATER, parent=b"\1" * 8, attributes={"db.system.name": "redis"})
    service.feed(
        [
            *build_call(START, ("web", "1"), ("old", "7")),
            *build_call(LATER + MINUTE, ("web", "2"), ("new", "")),
            build_export("web", "3", [database]),
        ],
        tenant=tenant,
    )

    diff = service.get(DIFF, WINDOWS, tenant=tenant)

    assert by_server(diff["new"]) == {"new": versions(["2", "3"], []), "redis": versions(["2", "3"], [])}
    assert by_server(diff["gone"]) == {"old": versions(["1"], ["7"])}


def test_changed_edges_have_versions_before_and_after(service, tenant):
    def requests(start, count, duration):
        return [span(kind=SERVER, start=start + number * SECOND, duration=duration) for number in range(count)]

    service.feed(
        [
            build_export("web", "1", requests(START, 300, MILLISECOND)),
            build_export("web", "1", requests(LATER, 100, 9 * MILLISECOND)),
            build_export("web", "2", requests(LATER, 200, 9 * MILLISECOND)),
        ],
        tenant=tenant,
    )

    (change,) = service.get(DIFF, WINDOWS, tenant=tenant)["changed"]

    assert change["versions_before"] == versions([], ["1"])
    assert change["versions_after"] == versions([], ["1", "2"])


def test_short_windows_use_the_time_of_spans(service, tenant):
    """Of windows that are read span by span."""
    late = LATER + 5 * MINUTE
    for body in build_call(START, ("web", "1"), ("old", "1")) + build_call(LATER, ("web", "2"), ("new", "1")):
        service.feed([body], tenant=tenant, received_at=late)

    diff = service.get(DIFF, WINDOWS, tenant=tenant)

    assert by_server(diff["new"])["new"]["client"] == ["2"]
    assert by_server(diff["gone"])["old"]["client"] == ["1"]


def test_long_windows_use_the_time_of_arrival(service, tenant):
    begin = LATER - 10 * HOUR
    for start, version, peer in ((begin + HOUR, "1", "old"), (begin + 6 * HOUR, "2", "new")):
        service.feed(build_call(start, ("web", version), (peer, "9")), tenant=tenant, received_at=start + 2 * SECOND)

    diff = service.get(DIFF, {"from": begin + 5 * HOUR, "to": LATER}, tenant=tenant)

    assert by_server(diff["new"]) == {"new": versions(["2"], ["9"])}
    assert by_server(diff["gone"]) == {"old": versions(["1"], ["9"])}


@pytest.mark.parametrize("rolled_up", [False, True])
def test_trace_of_a_new_edge_is_from_its_first_minute(service, tenant, rolled_up):
    """Of several there it is one, and none of a later minute, however long it took."""
    minutes = (5, 3, 3, 3, 8)
    spans = [
        span(kind=SERVER, start=LATER + minute * MINUTE + number * SECOND, duration=(number + 1) * MILLISECOND)
        for number, minute in enumerate(minutes)
    ]
    service.feed([request({"new": spans})], tenant=tenant)
    if rolled_up:
        roll_up(service)

    diff = service.get(DIFF, WINDOWS, tenant=tenant)

    (new,) = diff["new"]
    assert new["minute"] == str(LATER + 3 * MINUTE)
    assert new["trace"] in {span.trace_id.hex() for span in spans[1:4]}
    assert (diff["meta"]["live"] is None) == rolled_up


def test_windows_with_deleted_spans_use_the_time_of_arrival(service, tenant):
    begin = START - 8 * 24 * HOUR
    for start, version, peer in ((begin, "1", "old"), (begin + 10 * MINUTE, "2", "new")):
        service.feed(build_call(start, ("web", version), (peer, "9")), tenant=tenant, received_at=start + 2 * SECOND)
    roll_up(service)
    service.store.command("DELETE FROM spans_v2 WHERE tenant = {tenant:String}", {"tenant": tenant})

    window = {"from": begin + 10 * MINUTE, "to": begin + 20 * MINUTE}
    diff = service.get(DIFF, window, tenant=tenant)
    of_traces = service.get(DIFF, {**window, "q": "kind = server"}, tenant=tenant)

    assert by_server(diff["new"]) == {"new": versions(["2"], ["9"])}
    assert by_server(diff["gone"]) == {"old": versions(["1"], ["9"])}
    assert diff["meta"]["kept_from"] is None
    assert of_traces["new"] == []
    assert int(of_traces["meta"]["kept_from"]) > begin
