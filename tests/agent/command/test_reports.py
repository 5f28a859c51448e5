import asyncio
from contextlib import aclosing

from spanhouse_agent.command import reports


def test_address_follows_changes_and_outlasts_a_missing_route(monkeypatch):
    readings = iter(["", "127.0.0.1", "127.0.0.1", "", "127.0.0.2"])
    monkeypatch.setattr(reports, "_find_address", lambda _: next(readings))

    async def first_two():
        async with aclosing(reports.follow_address([], retry=0, refresh=0)) as addresses:
            return [await anext(addresses), await anext(addresses)]

    assert asyncio.run(first_two()) == ["127.0.0.1", "127.0.0.2"]
