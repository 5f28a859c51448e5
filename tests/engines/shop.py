"""Data of three days, and the answers that a new store gives about it."""

import time

from tests.engines.answers import QUIET, send
from tests.engines.routes import find_differences, read_answers
from tests.engines.traffic import HOUR, MINUTE, order_logs, orders, shop_metrics
from tests.support.command import running_server
from tests.system.api import wait_for_rollup

_STEP = 10 * MINUTE


class Shop:
    """halves: the requests for each of two runs. trace_id: of a failed order in the first half."""

    def __init__(self, directory):
        self._sent_at = time.time_ns()
        # No answer about whole steps in the past depends on the moment of its request.
        end = self._end = (self._sent_at - 3 * MINUTE) // _STEP * _STEP
        first = orders(end - 3 * MINUTE, end - 2 * HOUR, end - 50 * HOUR)
        second = orders(end - 4 * MINUTE, end - 5 * MINUTE, end - 26 * HOUR)
        metrics = shop_metrics(end - 150 * MINUTE, end - MINUTE, end - 3 * HOUR)
        self.halves = [(first, order_logs(first), metrics), (second,)]
        self.trace_id = first.resource_spans[0].scope_spans[0].spans[0].trace_id.hex()
        with running_server("up", directory, *QUIET) as reference:
            for requests in self.halves:
                send(reference, *requests)
            self._answers = self._read_answers(reference)

    def check(self, server):
        """Assert that a server answers as the new store did."""
        differences = find_differences(self._answers, self._read_answers(server))
        assert not differences, "\n".join(differences)

    def _read_answers(self, server):
        wait_for_rollup(server)
        return read_answers(server, self.trace_id, self._end, self._sent_at)
