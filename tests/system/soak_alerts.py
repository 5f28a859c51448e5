"""Kill one of three query services repeatedly while 1,000 alerts change, and check what a webhook receives.

The alerts are a function of time, so each notification is known in advance, with the instants in it. None may be lost,
unexpected or repeated with another id, and each kill of the leader may repeat one. Otherwise the exit code is 1.
With a slow webhook, a kill may also repeat the notifications that were waiting for a response.

    python -m tests.system.soak_alerts --rounds 200 --response-seconds 20
"""

import argparse
import json
import random
import secrets
import sys
import tempfile
import threading
import time
from bisect import bisect
from collections import Counter, defaultdict
from contextlib import ExitStack, closing
from datetime import datetime
from pathlib import Path
from typing import NamedTuple

import anyio
from spanhouse_alerting.evaluation.recording import store_series
from spanhouse_storage import StoreConfig, migrate, open_store
from spanhouse_storage.leases.lease import TAKEOVER_SECONDS

from tests.alerting.delivery.recipients import http_recipient
from tests.alerting.service.files import write_files
from tests.clickhouse_front.process import running_front
from tests.support.clickhouse import ClickHouse
from tests.support.command import running_command
from tests.support.polling import MAX_SECONDS, eventually

ALERTS, GROUP_SIZE, PROCESSES = 1000, 10, 3
INTERVAL = 3
PERIOD = 1200  # seconds from one episode of an alert to the next; with fewer it would be flapping
# The alerts of a group change together, so a later notification cannot make up for a lost one.
OFFSETS = {number: number // GROUP_SIZE * GROUP_SIZE * PERIOD // ALERTS for number in range(ALERTS)}
# Episodes last from 3 s to 2 minutes, so some begin and end while there is no leader.
RULE = {"alert": "Changing", "expr": f"(time() - soak_offset) % {PERIOD} < {INTERVAL} + soak_offset * 17 % 120"}
ROUTE = {"group_by": ["group"], "group_interval": "1ms", "repeat_interval": "1d"}
FLAGS = ("--http=127.0.0.1:0", "--no-self-tracing", "--query-timeout=5m")
LEADER_SHARE = 0.6
MAX_PAUSE, MAX_COMMIT_SECONDS = 4.0, 0.1
MAX_DELAY = 120  # a change is lost if others that are this many seconds younger have arrived
ERRORS = ("lost", "unexpected", "repeated_with_other_id", "excess_repeats", "tracebacks")


class Change(NamedTuple):
    """That an alert has fired or resolved, at a time in Unix seconds."""

    number: int
    status: str
    at: int


class Delivery(NamedTuple):
    id: str
    received_at: float
    changes: frozenset[Change]


class Episode(NamedTuple):
    firing: Change
    resolved: Change

    def contains(self, other):
        return self.firing.at <= other.firing.at and other.resolved.at <= self.resolved.at


class Evaluator:
    """A process of `spanhouse query`."""

    def __init__(self, stack, log, flags):
        self._log = log
        self.process = stack.enter_context(running_command(log, "query", *flags))

    @property
    def is_leader(self):
        log = self._log.read_text()
        assert self.process.poll() is None, f"an evaluator ended with exit code {self.process.returncode}:\n{log}"
        return log.rfind("now evaluates alert rules") > log.rfind("stops evaluating rules")


class Soak:
    """Evaluators that share a store, and the notifications that they have sent."""

    def __init__(self, stack, directory, store_flags, response_seconds):
        self._response_seconds = response_seconds
        self._stack, self._directory = stack, directory
        self._deliveries = []
        self._has_received = threading.Event()
        self._leader_kills = []
        webhook = stack.enter_context(http_recipient())
        webhook.respond = self._receive
        path = write_files(
            directory,
            webhook.url,
            rules=[RULE],
            route=ROUTE,
            interval=f"{INTERVAL}s",
            query_offset="0s",
            notification_timeout="5m",
        )
        self._flags = [*store_flags, *FLAGS, f"--alerting-file={path}"]
        self._evaluators = [self._start() for _ in range(PROCESSES)]
        eventually(lambda: self._leader() and self._deliveries)

    def kill(self, *, is_leader):
        """Kill an evaluator at a random moment, and start another."""
        eventually(self._leader)
        time.sleep(random.uniform(0, MAX_PAUSE + self._response_seconds))  # until the crash
        if is_leader and random.random() < 1 / 3:
            self._wait_for_delivery()
        leader = eventually(self._leader)
        victim = leader if is_leader else random.choice([item for item in self._evaluators if item is not leader])
        victim.process.kill()
        victim.process.wait()
        self._leader_kills += [time.time()] if is_leader else []
        self._evaluators[self._evaluators.index(victim)] = self._start()

    def results(self):
        """Wait for the changes until now, and return the numbers of notifications and errors."""
        eventually(self._leader)
        end = time.time()
        eventually(
            lambda: not find_lost(self._changes(), end) or max(at for *_, at in self._changes()) > end + MAX_DELAY
        )
        deliveries, changes = list(self._deliveries), self._changes()
        episodes = expected_episodes(changes)
        ids, repeats = defaultdict(set), Counter()
        for delivery in deliveries:
            if any(delivery.id in ids[change] for change in delivery.changes):
                # The last request of a killed leader can arrive after the kill, but long before those of the next.
                repeats[bisect(self._leader_kills, delivery.received_at - TAKEOVER_SECONDS / 3)] += 1
            for change in delivery.changes:
                ids[change].add(delivery.id)
        return {
            "leader_kills": len(self._leader_kills),
            "alerts": len({change.number for change in changes}),
            "changes": len(changes),
            "past_episodes": sum(firing not in changes and resolved in changes for firing, resolved in episodes),
            "notifications": len({delivery.id for delivery in deliveries}),
            "repeats": repeats.total(),
            "lost": len(find_lost(changes, end)),
            "unexpected": len(changes.difference(*episodes)),
            "repeated_with_other_id": sum(len(own) > 1 for own in ids.values()),
            "excess_repeats": sum(max(0, count - self._allowed_repeats(kills)) for kills, count in repeats.items()),
            "tracebacks": sum(log.read_text().count("Traceback") for log in self._directory.glob("*.log")),
        }

    def _allowed_repeats(self, kills):
        if not kills or not self._response_seconds:
            return min(kills, 1)
        killed_at = self._leader_kills[kills - 1]
        since = killed_at - self._response_seconds - 1  # storing an outcome takes a moment
        return max(1, sum(since <= delivery.received_at <= killed_at + 1 for delivery in self._deliveries))

    def _start(self):
        return Evaluator(self._stack, self._directory / f"{time.time_ns()}.log", self._flags)

    def _leader(self):
        leaders = [evaluator for evaluator in self._evaluators if evaluator.is_leader]
        return leaders[0] if leaders else None

    def _changes(self):
        return set().union(*(delivery.changes for delivery in list(self._deliveries)))

    def _receive(self, request):
        changes = frozenset(map(parse_change, request.json["alerts"]))
        self._deliveries.append(Delivery(request.headers["Idempotency-Key"], time.time(), changes))
        self._has_received.set()
        time.sleep(self._response_seconds)
        return 200, "ok"

    def _wait_for_delivery(self):
        """Return about when the outcome of a delivery is committed, which chance alone would rarely hit."""
        self._has_received.clear()
        assert self._has_received.wait(MAX_SECONDS)
        time.sleep(random.uniform(0, MAX_COMMIT_SECONDS))


def parse_change(alert):
    at = datetime.fromisoformat(alert["startsAt" if alert["status"] == "firing" else "endsAt"])
    return Change(int(alert["labels"]["number"]), alert["status"], int(at.timestamp()))


def expected_episodes(changes):
    """Return the episodes of RULE from its first evaluation, which the earliest change shows, until now."""
    first, episodes = min(change.at for change in changes), []
    for number, offset in OFFSETS.items():
        duration = INTERVAL + offset * 17 % 120
        episodes += [
            Episode(Change(number, "firing", max(start, first)), Change(number, "resolved", start + duration))
            for start in range(first - (first - offset) % PERIOD, int(time.time()) + 1, PERIOD)
            if start + duration > first
        ]
    return episodes


def find_lost(changes, end):
    """Return the changes before `end` that were not reported.

    Of an episode that passed without a leader, only the end is reported. There was a leader if another episode within
    it was reported as firing.
    """
    episodes = expected_episodes(changes)
    observed = [episode for episode in episodes if episode.firing in changes]
    required = [episode.resolved for episode in episodes] + [
        episode.firing
        for episode in episodes
        if episode.firing not in changes and (episode.resolved not in changes or any(map(episode.contains, observed)))
    ]
    return [change for change in required if change.at < end and change not in changes]


def create_database(clickhouse, seconds):
    """Create a database with the series of RULE for the next seconds, and return its name."""
    name, now = f"test_{secrets.token_hex(6)}", int(time.time())
    samples = (
        ({"__name__": "soak_offset", "group": str(number // GROUP_SIZE), "number": str(number)}, at * 1000, offset)
        for number, offset in OFFSETS.items()
        for at in range(now - 60, now + seconds, 240)
    )
    with closing(open_store(StoreConfig(engine=clickhouse.config(name)), create_database=True)) as store:
        migrate(store)
        anyio.run(store_series, store, "default", samples)
    return name


def run_soak(directory, clickhouse, rounds, response_seconds=0):
    """Kill an evaluator in each round, and return the results. The first kill always hits the leader."""
    start = time.monotonic()
    database = create_database(clickhouse, MAX_SECONDS + 60 * rounds)
    followers = random.sample(range(2, rounds + 1), int(rounds * (1 - LEADER_SHARE)))
    with ExitStack() as stack:
        soak = Soak(stack, directory, clickhouse.flags(database, directory), response_seconds)
        for number in range(1, rounds + 1):
            soak.kill(is_leader=number not in followers)
            if number % 10 == 0:
                print(f"{number} kills, {time.monotonic() - start:.0f} s", file=sys.stderr)
        return {"kills": rounds, **soak.results(), "seconds": round(time.monotonic() - start)}


def main():
    parser = argparse.ArgumentParser(prog="tests.system.soak_alerts", description=__doc__)
    parser.add_argument("--rounds", type=int, default=200)
    parser.add_argument("--keep", type=Path, help="new directory in which the logs and the store remain")
    parser.add_argument("--response-seconds", type=float, default=0, help="time that the webhook needs")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        directory = (arguments.keep or Path(temporary)).resolve()
        with running_front(directory / "clickhouse") as url:
            results = run_soak(directory, ClickHouse(url), arguments.rounds, arguments.response_seconds)
    print(json.dumps(results, indent=2))
    sys.exit(any(results[name] for name in ERRORS))


if __name__ == "__main__":
    main()
