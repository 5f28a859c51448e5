"""Many agents that enrol or restart at once."""

import asyncio

import pytest
from spanhouse_access.enrolment import Enrolments, Host, Permit
from spanhouse_access.errors import Conflict, Unauthenticated
from spanhouse_access.identity import Identity
from spanhouse_storage import StoreError, StoreUnavailable

from tests.access.installation import HOUR
from tests.support.statements import record_statements

pytestmark = [pytest.mark.anyio, pytest.mark.slow]


@pytest.fixture
def directory(start):
    return start().directory


@pytest.fixture
async def enrol(directory, clock):
    """Return a function that sends the requests of agents at once, by their secrets and names, and returns errors."""
    enrolments = Enrolments(directory)
    _, token = await enrolments.issue(Identity("ada", "password"), Permit("shop", Host()), clock() + HOUR)

    async def enrol(*agents):
        requests = [
            enrolments.enrol(Host(f"id-{name}", name, "eu"), secret, token, tenant="", address="192.0.2.1")
            for secret, name in agents
        ]
        return [error and type(error) for error in await asyncio.gather(*requests, return_exceptions=True)]

    return enrol


async def test_fleet_enrols_and_restarts_with_few_statements(enrol, directory, shared_store, monkeypatch):
    fleet = [(f"secret-{number}", f"web-{number}") for number in range(5000)]
    statements = record_statements(directory.pool, monkeypatch)

    assert not any(await enrol(*fleet))
    assert not any(await enrol(*fleet))

    assert len(statements) < len(fleet) / 5
    assert len(await Enrolments(directory).hosts("shop")) == len(fleet)
    assert len(shared_store.rows("SELECT target FROM audit_log WHERE action = 'enrol_host'")) == len(fleet)


async def test_simultaneous_requests_get_their_own_answers(enrol):
    assert await enrol(("a", "db")) == [None]

    errors = await enrol(("b", "web"), ("c", "WEB"), ("b", "web"), ("a", "mail"), ("d", "mail"))

    assert errors == [None, Conflict, None, Conflict, None]


async def test_removal_by_another_process_counts_at_once(enrol, start):
    assert await enrol(("a", "web")) == await enrol(("a", "web")) == [None]

    await Enrolments(start().directory).revoke("shop", "id-web")

    assert await enrol(("a", "web"), ("b", "web")) == [Unauthenticated, None]


async def test_host_is_not_enrolled_if_its_token_was_not_stored(enrol, directory, monkeypatch):
    async def fail(_):
        raise StoreUnavailable("the store is down")

    with monkeypatch.context() as patch:
        patch.setattr(directory.tokens, "store", fail)
        assert await enrol(("a", "web"), ("a", "web")) == [StoreError] * 2

    assert await enrol(("b", "web")) == [None]
