from functools import partial

import pytest
from spanhouse_access import passwords
from spanhouse_runtime.units import unix_milliseconds

from tests.access.installation import Process
from tests.support.clock import Clock


@pytest.fixture(scope="module")
def shared_store(open_shared_store):
    with open_shared_store() as store:
        yield store


@pytest.fixture
def clock():
    return Clock(unix_milliseconds())


@pytest.fixture
def start(shared_store, clock, monkeypatch):
    """Return a function that starts another process on an empty store. Passwords are hashed cheaply."""
    monkeypatch.setattr(passwords, "_COST", (16, 1, 1))
    for table in ("access_users", "access_tokens", "audit_log"):
        shared_store.command(f"TRUNCATE TABLE {table}")
    return partial(Process, shared_store, clock)
