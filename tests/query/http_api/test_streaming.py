import pytest
from spanhouse_query.http_api.streaming import stream_response
from spanhouse_runtime.turns import Rank, Turns, working_for

pytestmark = pytest.mark.anyio


async def test_rest_of_a_response_takes_the_turns_of_its_tenant():
    turns, tenants = Turns(3), []

    async def chunks():
        for _ in range(3):
            turns.ask(lambda turn: tenants.append(turn.tenant))
            yield bytes(1 << 20)

    with working_for("shop", Rank.QUERY):
        response = await stream_response(chunks())
    assert len(tenants) == 1

    assert sum([len(chunk) async for chunk in response.body_iterator]) == 3 << 20
    assert tenants == ["shop"] * 3
