"""A migration that is killed after each of its statements, and run again."""

import re
from contextlib import ExitStack, suppress
from unittest import mock

from spanhouse_storage import QueryPool, Store, migrate

from tests.support.effort import IS_RELEASE

# Each run repeats the statements before its kill. So only the tests of a release tell those apart that differ in names.
_DETAILS = re.compile(r"\s+|'[0-9a-f]{32}'" if IS_RELEASE else r"(?<=.{150}).*|[^A-Z]", re.DOTALL)


class Killed(BaseException):
    pass


def migrate_with_kills(store):
    """Return how many runs were killed. Each run ends after the first change that no earlier one has made."""
    changes = set()

    def kill_if_new(sql, parameters):
        change = _DETAILS.sub("", f"{sql} {parameters}")
        if "leases (" not in sql and change not in changes:
            changes.add(change)
            raise Killed

    def command(store, sql, parameters=None):
        run_command(store, sql, parameters)
        kill_if_new(sql, parameters)

    async def execute(pool, sql, parameters=None, **options):
        await run_execute(pool, sql, parameters, **options)
        kill_if_new(sql, parameters)

    run_command, run_execute = Store.command, QueryPool.execute
    with ExitStack() as stack:
        stack.enter_context(mock.patch.object(Store, "command", command))
        stack.enter_context(mock.patch.object(QueryPool, "execute", execute))
        while True:
            with suppress(Killed):
                migrate(store)
                return len(changes)
