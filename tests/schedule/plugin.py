"""The pytest plug-in that runs one stage of the schedule: in its order, and until its deadline."""

import json
import math
import time
from collections import Counter, defaultdict
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.schedule.cases import deselect, function_of, keep_one_slow_case, path_of
from tests.schedule.shard_reads import ShardReads

NOT_STARTED = "not started before the deadline"
# A test with a timeout of its own is known to take minutes, so it starts only if this many seconds remain.
_LONG_TEST_SECONDS = 510
_IS_LATE = pytest.StashKey[bool]()


@dataclass
class Stage:
    """What one run of pytest does. Times are in seconds since the epoch."""

    last_starts: dict[str, float]  # by path, in the order of the run
    lap: int | None  # selects the case of each slow function; None runs all
    paths_with_all_cases: list[str]
    last_end: float
    results_file: str
    omitted_functions: list[str]
    observes_shards: bool


def pytest_addoption(parser):
    parser.addoption("--stage", type=Path, help="a JSON file that `python -m tests.schedule` has written")


def pytest_configure(config):
    stage = Stage(**json.loads(config.getoption("stage").read_text()))
    reads_by_function = {}
    if stage.observes_shards:
        shard_reads = ShardReads()
        config.pluginmanager.register(shard_reads)
        reads_by_function = shard_reads.by_function
    config.pluginmanager.register(_StageRunner(stage, reads_by_function))


def _read_timeout(item):
    marker = item.get_closest_marker("timeout")
    if marker is None:
        return float(item.config.getini("timeout"))
    return marker.args[0] if marker.args else marker.kwargs["timeout"]


class _StageRunner:
    def __init__(self, stage, reads_by_function):
        self._stage = stage
        self._reads_by_function = reads_by_function
        self._seconds = Counter()
        self._results = defaultdict(Counter)
        self._has_internal_error = False

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, config, items):
        omitted_functions = set(self._stage.omitted_functions)
        deselect(config, items, {item for item in items if function_of(item) in omitted_functions})
        if self._stage.lap is not None:
            keep_one_slow_case(config, items, self._stage.lap, self._stage.paths_with_all_cases)
        positions = {path: position for position, path in enumerate(self._stage.last_starts)}
        items.sort(key=lambda item: positions[path_of(item)])

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self, item):
        """Let a test fail if it has not ended with the run. Many failures show as a wait without end."""
        item.stash[_IS_LATE] = self._is_late(item)
        if math.isfinite(self._stage.last_end) and not item.stash[_IS_LATE]:
            seconds = min(_read_timeout(item), self._stage.last_end - time.time())
            item.add_marker(pytest.mark.timeout(seconds), append=False)
        return (yield)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item):
        if item.stash[_IS_LATE]:
            pytest.skip(NOT_STARTED)

    def pytest_runtest_logreport(self, report):
        self._seconds[path_of(report)] += report.duration
        counts = self._results[path_of(report)]
        if report.skipped and NOT_STARTED in str(report.longrepr):
            counts[NOT_STARTED] += 1
        elif report.when == "call" or not report.passed:
            counts[report.outcome] += 1

    def pytest_collectreport(self, report):
        if not report.passed:
            self._results[path_of(report)][report.outcome] += 1

    def pytest_internalerror(self):
        self._has_internal_error = True

    def pytest_sessionfinish(self, session, exitstatus):
        if hasattr(session.config, "workerinput"):  # the controller receives the reports of all workers
            return
        results = {"counts": self._results, "seconds": self._seconds, "reads_shards": self._reads_by_function}
        Path(self._stage.results_file).write_text(json.dumps(results))
        if self._has_internal_error:  # pytest-xdist can report success after one in a worker
            session.exitstatus = pytest.ExitCode.INTERNAL_ERROR
        elif exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:  # for example, no selected module uses a store
            session.exitstatus = pytest.ExitCode.OK

    def _is_late(self, item):
        now = time.time()
        lacks_time = item.get_closest_marker("timeout") and now + _LONG_TEST_SECONDS > self._stage.last_end
        return lacks_time or now > self._stage.last_starts[path_of(item)]
