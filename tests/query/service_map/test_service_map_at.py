import pytest
from spanhouse_query.http_api.parameters import WindowParameters
from spanhouse_query.store_access.time_range import MAX_STORED_TIME, TimeRange

from tests.support.clock import NOW
from tests.support.spans import SECOND, SERVER, request, span

MINUTE = 60 * SECOND
HOUR = 60 * MINUTE
AT = (NOW // MINUTE - 30) * MINUTE
MAP = "/api/v1/service-map"


def parse(**parameters):
    return WindowParameters.model_validate(parameters, context={"now": AT}).range


@pytest.mark.parametrize(
    ("parameters", "expected"),
    [
        ({"at": "now"}, TimeRange(AT - 5 * MINUTE, AT)),
        ({"at": "now-1h", "window": "1h30m"}, TimeRange(AT - HOUR - 90 * MINUTE, AT - HOUR)),
        ({"at": 0}, TimeRange(0, 0)),
        ({"at": 60, "window": "1h"}, TimeRange(0, MINUTE)),
        ({"at": "2200-01-01T00:00:00Z"}, TimeRange(MAX_STORED_TIME - 5 * MINUTE, MAX_STORED_TIME)),
        ({}, TimeRange(AT - HOUR, AT)),
        ({"from": "now-2h"}, TimeRange(AT - 2 * HOUR, AT)),
    ],
)
def test_window_ends_at_the_instant(parameters, expected):
    assert parse(**parameters) == expected


@pytest.mark.slow
def test_map_has_the_calls_of_the_window_before_the_instant(service, tenant):
    starts = (AT - 6 * MINUTE, AT - 5 * MINUTE, AT - 1, AT)
    service.feed([request({"web": [span(kind=SERVER, start=start) for start in starts]})], tenant=tenant)

    def calls(**parameters):
        service_map = service.get(MAP, parameters, tenant=tenant)
        effective = service_map["meta"]["effective"]
        assert int(effective["to"]) >= AT
        return sum(edge["calls"] for edge in service_map["edges"]), effective["from"]

    assert calls(at=AT) == (2, str(AT - 5 * MINUTE))
    assert calls(at=AT, window="1m") == (1, str(AT - MINUTE))
    assert calls(at=AT, window="10m") == (3, str(AT - 10 * MINUTE))
    # Whole minutes, as everywhere on the map.
    assert calls(at=AT + 1, window="1s") == (2, str(AT - MINUTE))


@pytest.mark.slow
def test_map_of_1970_is_empty(service, tenant):
    assert service.get(MAP, {"at": 0}, tenant=tenant)["edges"] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("parameters", "parameter", "message"),
    [
        ({"at": "now", "from": "now-1h"}, "at", "at replaces from and to: it cannot be combined with from"),
        ({"at": "now", "to": "now"}, "at", "combined with to"),
        ({"at": "now", "from": "now-1h", "to": "now"}, "at", "combined with from and to"),
        ({"window": "5m"}, "window", "the parameter at, which is missing"),
        ({"at": "now", "window": "0s"}, "window", "longer than 0"),
        ({"at": "now", "window": "five"}, "window", "not a duration"),
        ({"at": "noon"}, "at", "RFC 3339"),
    ],
)
def test_invalid_combinations_of_parameters_are_rejected(service, parameters, parameter, message):
    response = service.response(MAP, parameters)

    assert (response.status_code, response.json()["parameter"]) == (400, parameter)
    assert message in response.json()["detail"]
