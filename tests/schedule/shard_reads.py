"""Finds the test functions that read no sharded table, and so cannot have another result on shards.

`make test-durations` records them, and CI then leaves them out on shards. A release repeats all tests.
"""

import functools
from pathlib import Path

import pytest

from tests.schedule.cases import function_of

_FILE = Path("tests/schedule/same_on_shards.txt")
_PROPERTY = "reads_shards"


def read_same_on_shards(root):
    return set((root / _FILE).read_text().split()) if (root / _FILE).exists() else set()


def update_same_on_shards(root, reads_by_function):
    """Save new observations, and forget the functions that no longer exist."""
    functions = read_same_on_shards(root) | reads_by_function.keys()
    same = [function for function in functions if not reads_by_function.get(function) and _exists(root, function)]
    (root / _FILE).write_text("".join(f"{function}\n" for function in sorted(same)))


def _exists(root, function):
    path, *_, name = function.split("::")
    return (root / path).exists() and f"def {name}(" in (root / path).read_text("utf-8")


class ShardReads:
    """A pytest plug-in. A read by a fixture counts for all tests that use it, and cases that did not run may read."""

    def __init__(self):
        from spanhouse_storage import QueryPool, Store

        self.by_function = {}
        self._count = self._count_before_test = 0
        self._reading_fixtures = set()
        self._partly_run = set()
        for owner, name in ((QueryPool, "rows"), (QueryPool, "raw"), (QueryPool, "execute"), (Store, "rows")):
            setattr(owner, name, self._count_reads(getattr(owner, name)))

    def _count_reads(self, run):
        from spanhouse_storage.cluster.placement import reads_shards

        @functools.wraps(run)
        def counted(owner, sql, *arguments, **options):
            self._count += reads_shards(sql) or ":Identifier}" in sql  # a bound name can be that of any table
            return run(owner, sql, *arguments, **options)

        return counted

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef):
        count_before = self._count
        result = yield
        if self._count > count_before:
            self._reading_fixtures.add((fixturedef.func, fixturedef.argname))
        return result

    def pytest_deselected(self, items):
        self._partly_run.update(map(function_of, items))

    def pytest_runtest_logstart(self):
        self._count_before_test = self._count

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item, call):
        if call.when == "call":
            definitions = item._fixtureinfo.name2fixturedefs.values()
            fixtures = {(fixture.func, fixture.argname) for overrides in definitions for fixture in overrides}
            has_read = self._count > self._count_before_test or not fixtures.isdisjoint(self._reading_fixtures)
            may_read = has_read or function_of(item) in self._partly_run
            item.user_properties.append((_PROPERTY, may_read))  # reaches the controller of pytest-xdist
        return (yield)

    def pytest_runtest_logreport(self, report):
        if report.when == "call" or not report.passed:
            may_differ = not report.passed or dict(report.user_properties)[_PROPERTY]
            self.by_function[function_of(report)] = self.by_function.get(function_of(report), False) or may_differ
