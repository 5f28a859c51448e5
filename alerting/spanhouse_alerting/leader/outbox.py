"""Delivery of the stored notifications of one tenant."""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from dataclasses import replace

from spanhouse_storage import StoreError

from spanhouse_alerting.commits.journal import LeaseLost
from spanhouse_alerting.delivery.sending import Destinations, deliver, due_notifications, next_attempt_at
from spanhouse_alerting.notification import Notification
from spanhouse_alerting.runtime import Runtime

logger = logging.getLogger("spanhouse")

# A recipient has five seconds to respond. Another leader must not begin to send the same notification meanwhile.
_MIN_LEASE_SECONDS = 6.0
_RETRY_SECONDS = 1.0
_MAX_PAUSE_SECONDS = 5.0


class Outbox:
    """Sends the notifications that are due, in one task per receiver, and commits their outcomes.

    lock: held by whoever derives new versions of notifications from the state, until they are committed.
    """

    def __init__(self, runtime: Runtime, tenant: str) -> None:
        self._runtime = runtime
        self._tenant = tenant
        self._awake = asyncio.Event()
        self.tasks: dict[str, asyncio.Task[None]] = {}
        self.lock = asyncio.Lock()

    def wake(self) -> None:
        """Look for due notifications now, because new ones are committed."""
        self._awake.set()

    async def run(self) -> None:
        """Start deliveries until the task is cancelled. Slow rules do not delay them."""
        while True:
            self._awake.clear()
            self.start_due()
            with suppress(TimeoutError):
                async with asyncio.timeout(self._seconds_until_retry()):
                    await self._awake.wait()

    def start_due(self) -> None:
        state, options = self._runtime.journal.states[self._tenant], self._runtime.options
        destinations = options.configuration.of(self._tenant).destinations
        for notification in due_notifications(state, options.clock(), destinations.integration_ids):
            if notification.receiver not in self.tasks:
                sending = self._send(notification, destinations)
                self.tasks[notification.receiver] = asyncio.create_task(sending, name="notification")

    def _seconds_until_retry(self) -> float:
        now = self._runtime.options.clock()
        notifications = self._runtime.journal.states[self._tenant][Notification].values()
        times = (next_attempt_at(notification) for notification in notifications if notification.outcome == "due")
        return min([_MAX_PAUSE_SECONDS, *((at - now) / 1000 for at in times if at > now)])

    async def _send(self, notification: Notification, destinations: Destinations) -> None:
        try:
            async with self._runtime.delivery_slots:
                if self._runtime.journal.lease_seconds_left < _MIN_LEASE_SECONDS:
                    await asyncio.sleep(_RETRY_SECONDS)
                    return
                result, *reports = await deliver(notification, destinations, self._runtime.options.clock)
            for attempt in set(result.attempts) - set(notification.attempts):
                self._runtime.metrics.count_attempt(result.receiver, attempt)
            await self._commit(result, reports)
        except Exception:
            logger.exception("cannot send a notification to %s; trying again", notification.receiver)
            await asyncio.sleep(_RETRY_SECONDS)
        finally:
            del self.tasks[notification.receiver]
            self.wake()

    async def _commit(self, result: Notification, reports: list[Notification]) -> None:
        """Store an outcome. Retry as long as this process leads, because otherwise the notification is repeated."""
        journal = self._runtime.journal
        while journal.is_leader:
            try:
                async with self.lock:
                    current = journal.states[self._tenant][Notification].get(result.key)
                    if current and current.outcome == "superseded" and result.outcome == "due":
                        result = replace(current, attempts=result.attempts)
                    await journal.commit({self._tenant: [result, *reports]})
            except LeaseLost:
                return
            except StoreError:
                await asyncio.sleep(_RETRY_SECONDS)
            else:
                return
