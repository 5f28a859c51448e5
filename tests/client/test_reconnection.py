"""What a subscription does after the server has ended its stream."""

import io
from urllib.error import URLError

import pytest
from spanhouse_client import ApiError, Spanhouse, client

EVENT = b'event: result\ndata: {"data":{"resultType":"scalar","result":[1,"1"]}}\n\n'
REFUSED = URLError(ConnectionRefusedError())


@pytest.fixture
def subscribe(monkeypatch):
    """Return a function that subscribes, and receives one result. Later requests get the errors, then a result."""
    pauses = []
    monkeypatch.setattr(client, "sleep", pauses.append)
    monkeypatch.setattr(client, "monotonic", lambda: sum(pauses))

    def start(*errors, **options):
        outcomes = iter([None, *errors, None])

        def connect(*_):
            if error := next(outcomes):
                raise error
            return io.BytesIO(EVENT)

        monkeypatch.setattr(Spanhouse, "_open", connect)
        subscription = Spanhouse("http://127.0.0.1:1").subscribe("1", **options)
        assert next(subscription)
        return subscription

    return start


def test_subscription_waits_for_a_restart(subscribe):
    assert next(subscribe(REFUSED, ApiError(502, {}), ApiError(503, {})))


@pytest.mark.parametrize("error", [REFUSED, ApiError(503, {})])
def test_server_that_stays_away_is_an_error(subscribe, error):
    with pytest.raises(type(error)):
        next(subscribe(*[error] * 10))


def test_on_error_also_gets_an_evaluation_that_fails_at_a_new_connection(subscribe):
    errors, handled = [ApiError(422, {})] * 10, []

    assert next(subscribe(*errors, on_error=handled.append))
    assert handled == errors
    with pytest.raises(ApiError, match="422"):
        next(subscribe(errors[0]))
    with pytest.raises(ApiError, match="401"):
        next(subscribe(ApiError(401, {}), on_error=handled.append))
