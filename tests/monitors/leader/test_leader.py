import pytest
from spanhouse_monitors.leader import Leader
from spanhouse_monitors.monitors import Monitors
from spanhouse_query import QueryConfig

pytestmark = [pytest.mark.slow, pytest.mark.anyio]


@pytest.fixture
def anyio_backend():
    return "asyncio"


async def test_one_process_leads_until_it_steps_down(store):
    def create():
        return Leader(Monitors(store, QueryConfig(), None, is_only_process=False), None, monotonic=lambda: 0.0)

    async def take_turns(*leaders):
        for leader in leaders:
            await leader.take_lease()
        return first.is_leading, second.is_leading

    first, second = create(), create()
    assert await take_turns(first, second, first, second) == (True, False)
    await first.step_down()
    assert await take_turns(second, first) == (False, True)
