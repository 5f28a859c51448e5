"""A finding proposes to declare long polls as streams, but not requests that have become slow."""

import pytest

from tests.query.traffic import RANGE, START
from tests.support.spans import INTERNAL, MILLISECOND, SECOND, SERVER, request, span

pytestmark = pytest.mark.slow

DAY = 86_400


def requests(name, count, seconds, *, at=0, kind=SERVER, **fields):
    """Return requests that end within two minutes, from `at` seconds after START on."""
    duration = round(seconds * SECOND)
    ends = (START + at * SECOND + index * 120 * SECOND // count + 50 * MILLISECOND for index in range(count))
    return [span(name, kind=kind, start=end - duration, duration=duration, **fields) for end in ends]


ORDINARY = requests("GET /rooms", 90, 0.02)
POLLS = requests("GET /poll", 10, 30, at=300)
HARMLESS = {
    "slow since yesterday": [*ORDINARY, *POLLS, *requests("GET /poll", 10, 0.02, at=-2 * DAY)],
    "slow since a few minutes": [*ORDINARY, *POLLS, *requests("GET /poll", 10, 0.02)],
    "timeouts": [*ORDINARY, *requests("GET /poll", 10, 30, error=True)],
    "only long jobs": [*requests("export", 10, 30, kind=INTERNAL), *requests("import", 10, 60, kind=INTERNAL)],
    "long jobs and a few short ones": [
        *requests("export", 10, 30, kind=INTERNAL),
        *requests("ping", 5, 1, kind=INTERNAL),
    ],
    "too rare for a percentile": [*requests("GET /rooms", 500, 0.02), *requests("GET /poll", 3, 30)],
    "declared": [*ORDINARY, *requests("GET /poll", 10, 30, attributes={"url.scheme": "wss"})],
}


@pytest.fixture
def find(service, tenant):

    def ask(spans):
        service.feed([request({"chat": spans})], tenant=tenant)
        findings = service.get("/api/v1/instrumentation", RANGE, tenant=tenant)["findings"]
        return [finding for finding in findings if finding["type"] == "long_requests"]

    return ask


@pytest.mark.parametrize(
    "earlier", [[], requests("GET /poll", 10, 30, at=-2 * DAY), requests("GET /poll", 10, 1, at=300)]
)
def test_long_polls_get_the_text_of_their_rule(find, earlier):
    (finding,) = find([*ORDINARY, *POLLS, *earlier])

    assert (finding["service"], finding["count"]) == ("chat", 10)
    assert finding["example_span"] in {poll.span_id.hex() for poll in POLLS}
    assert "The p95 of the service is 29.8 s instead of 20.2 ms." in finding["text"]
    assert '"chat:GET /poll=stream"' in finding["text"]


@pytest.mark.parametrize("spans", HARMLESS.values(), ids=HARMLESS)
def test_other_long_requests_get_no_proposal(find, spans):
    assert find(spans) == []
