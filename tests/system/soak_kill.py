"""Kill Spanhouse repeatedly under load, and compare the stored spans and log records with the acknowledged ones.

Two tenants send at the same time, and inserts fail at random (flaky_server.py). After a restart, requests without a
response are sent again, and some acknowledged requests too. At the end each acknowledged span must be stored once, and
RED metrics and the trace index must count it once. The same holds for log records and their counts, and a search must
find them by their words. Otherwise the exit code is 1.

    python -m tests.system.soak_kill --rounds 200
"""

import argparse
import http.client
import json
import random
import secrets
import sys
import tempfile
import threading
import time
from collections import Counter
from contextlib import closing, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import NamedTuple

from spanhouse_storage import EmbeddedConfig, StoreConfig, open_store

from tests.support.command import running_server
from tests.support.logs import logs_request, record
from tests.support.polling import eventually
from tests.support.spans import SERVER, request, span
from tests.system.api import is_log_empty
from tests.system.flaky_server import AFTER, BEFORE

TENANTS = ("acme", "globex")
SENDERS_PER_TENANT = 2
SPANS_PER_REQUEST = 20
REPEAT_RATE = 0.1
ERRORS = (
    "lost",
    "duplicated",
    "unknown",
    "red_difference",
    "index_difference",
    "log_difference",
    "not_found",
    "quarantined",
)
MAX_SEARCHES = 100
SUMMARIES = {
    "all_spans": [("red_difference", "requests", "red_1m"), ("index_difference", "spans", "trace_index")],
    "logs": [("log_difference", "records", "log_counts_1m"), ("log_difference", "records", "log_arrivals")],
}


class Batch(NamedTuple):
    """The requests with some spans, and with a log record for each of them, by path. Only these records have `word`."""

    tenant: str
    bodies: dict[str, bytes]
    span_ids: frozenset[bytes]
    word: str


class Sender(threading.Thread):
    """Sends batches of a tenant until the server is killed."""

    def __init__(self, server, tenant):
        super().__init__()
        self._server = server
        self.batch = create_batch(tenant)  # at the end, the one that may be stored without a response
        self.acknowledged = []
        self.counts = Counter()

    def run(self):
        with suppress(OSError, http.client.HTTPException):
            while True:
                while not post(self._server, self.batch):
                    self.counts["rejected_requests"] += 1
                    time.sleep(0.05)
                self.acknowledged.append(self.batch)
                if random.random() < REPEAT_RATE:
                    self.counts["repeated_requests"] += post(self._server, self.batch)
                self.batch = create_batch(self.batch.tenant)


def create_batch(tenant):
    trace_id = secrets.token_bytes(16)
    spans = [span(kind=SERVER, trace_id=trace_id) for _ in range(SPANS_PER_REQUEST)]
    word = "".join(random.choices("ghijklmnopqrstuvwxyz", k=16))
    bodies = {
        "/v1/traces": request({"web": spans}).SerializeToString(),
        "/v1/logs": logs_request({"web": [record(word, span=item) for item in spans]}).SerializeToString(),
    }
    return Batch(tenant, bodies, frozenset(item.span_id for item in spans), word)


def post(server, batch):
    """Return whether the batch is acknowledged. Otherwise it must be sent again."""
    headers = {"content-type": "application/x-protobuf", "x-scope-orgid": batch.tenant}
    responses = [server.post(path, body, headers) for path, body in batch.bodies.items()]
    assert all(status in (200, 503) for status, _ in responses), responses
    return all(status == 200 for status, _ in responses)


class Soak:
    """A data directory whose server is killed, and the ids of the acknowledged spans by tenant."""

    def __init__(self, directory):
        self._data = directory / "data"
        self._failures = directory / "failures"
        self._failures.touch()
        self._repeats = []  # batches to send after the next start
        self._batches = []  # acknowledged ones
        self.acknowledged = {tenant: set() for tenant in TENANTS}
        self._not_found = 0
        self.counts = Counter()

    @contextmanager
    def _running_server(self):
        """Start the server, and repeat batches."""
        options = ("--no-self-tracing", "--segment-age=300ms")
        with running_server(
            "up", self._data, *options, module="tests.system.flaky_server", FAILURES=str(self._failures)
        ) as server:
            for batch in self._repeats:
                eventually(partial(post, server, batch))
                self.acknowledged[batch.tenant] |= batch.span_ids
            self.counts["repeated_requests"] += len(self._repeats)
            yield server

    def kill(self, seconds):
        """Send spans, and kill the server some time after it has acknowledged two batches of each sender."""
        with self._running_server() as server:
            senders = [Sender(server, tenant) for tenant in TENANTS for _ in range(SENDERS_PER_TENANT)]
            for sender in senders:
                sender.start()
            eventually(lambda: all(len(sender.acknowledged) > 1 or not sender.is_alive() for sender in senders))
            time.sleep(seconds)  # until the crash
            server.process.kill()
            for sender in senders:
                sender.join()
        self._repeats = []
        for sender in senders:
            self._repeats += [sender.batch, *sender.acknowledged[:1], *sender.acknowledged[-1:]]
            self.acknowledged[sender.batch.tenant].update(*(batch.span_ids for batch in sender.acknowledged))
            self._batches += sender.acknowledged
            self.counts += Counter(requests=len(sender.acknowledged)) + sender.counts

    def stop(self):
        """Wait until all data is stored, search the words of some batches, and stop the server."""
        with self._running_server() as server:
            eventually(lambda: is_log_empty(server))
            for batch in random.sample(self._batches, min(len(self._batches), MAX_SEARCHES)):
                logs = server.get_json("/api/v1/logs", batch.tenant, q=batch.word, **{"from": "now-1d"})["logs"]
                self._not_found += SPANS_PER_REQUEST - len(logs)
            assert server.stop() == 0

    def results(self):
        """Return the numbers of requests, failures and errors."""
        with closing(open_store(StoreConfig(engine=EmbeddedConfig(path=self._data / "engine")))) as store:
            errors = sum((find_errors(store, *item) for item in self.acknowledged.items()), Counter())
        errors["not_found"] = self._not_found
        errors["quarantined"] = len(list((self._data / "quarantine").rglob("*.frame*")))
        failures = self._failures.read_bytes()
        return {
            **self.counts,
            "spans": sum(map(len, self.acknowledged.values())),
            "failures_before_insert": failures.count(BEFORE),
            "failures_after_insert": failures.count(AFTER),
            **{name: errors[name] for name in ERRORS},
        }


def find_errors(store, tenant, acknowledged):
    """Compare the stored spans and log records of a tenant with the acknowledged ones."""
    errors = Counter()
    for table, summaries in SUMMARIES.items():
        rows = store.rows(f"SELECT hex(span_id) AS id, count() AS n FROM {table} WHERE tenant = '{tenant}' GROUP BY id")
        stored = {bytes.fromhex(row["id"]) for row in rows}
        duplicated = sum(int(row["n"]) > 1 for row in rows)
        errors.update(lost=len(acknowledged - stored), duplicated=duplicated, unknown=len(stored - acknowledged))
        for error, column, summary in summaries:
            (row,) = store.rows(f"SELECT toUInt64(sum({column})) AS n FROM {summary} WHERE tenant = '{tenant}'")
            errors[error] += abs(int(row["n"]) - len(stored))
    return errors


def run_soak(directory, rounds, max_seconds):
    """Kill the server once in each round, after up to `max_seconds`, and return the results."""
    soak = Soak(directory)
    start = time.monotonic()
    for number in range(1, rounds + 1):
        soak.kill(random.uniform(0.05, max_seconds))
        if number % 10 == 0:
            requests = soak.counts["requests"]
            print(f"{number} kills, {requests} requests, {time.monotonic() - start:.0f} s", file=sys.stderr)
    soak.stop()
    return {"kills": rounds, "seconds": round(time.monotonic() - start), **soak.results()}


def main():
    parser = argparse.ArgumentParser(prog="tests.system.soak_kill", description=__doc__)
    parser.add_argument("--rounds", type=int, default=200)
    parser.add_argument("--longest", type=float, default=2.0, help="maximum seconds of traffic before a kill")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        results = run_soak(Path(directory), arguments.rounds, arguments.longest)
    print(json.dumps(results, indent=2))
    sys.exit(any(results[name] for name in ERRORS))


if __name__ == "__main__":
    main()
