"""A member of a group of instances, which takes part in the election over HTTP."""

import asyncio
import json
import logging
import secrets
import ssl
import time
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

from prometheus_client import CollectorRegistry
from pydantic import TypeAdapter
from spanhouse_alerting.standby.member import Entry
from spanhouse_runtime.units import unix_milliseconds
from starlette import requests
from starlette.responses import PlainTextResponse, Response

from spanhouse_monitors.primary.connection import MAX_BODY_BYTES, Connection, MemberError
from spanhouse_monitors.primary.election import Election
from spanhouse_monitors.primary.epoch_file import EpochFile
from spanhouse_monitors.primary.metrics import GroupMetrics
from spanhouse_monitors.primary.replication import Replication, Report
from spanhouse_monitors.primary.shared_entries import Batch, SharedEntries
from spanhouse_monitors.primary.votes import Reply, Request, Timing

logger = logging.getLogger("spanhouse")

_TICK_SECONDS = 0.2
_SWEEP_SECONDS = 600.0
_CATCH_UP_SECONDS = 10.0


def seconds_since_boot() -> float:
    """Read a clock that keeps running while the machine sleeps, unlike `time.monotonic` on Linux and macOS."""
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))


@dataclass(frozen=True, slots=True)
class _RequestBody:
    recipient: str
    members: list[str]
    request: Request
    shared: Batch
    report: Report


@dataclass(frozen=True, slots=True)
class _ReplyBody:
    members: list[str]
    reply: Reply
    shared: Batch
    report: Report


_REQUEST_BODY, _REPLY_BODY = TypeAdapter(_RequestBody), TypeAdapter(_ReplyBody)


@dataclass(slots=True)
class _Link:
    """The way to another member. waiting: the next request. error: what was wrong with the last exchange."""

    connection: Connection
    waiting: Request | None = None
    error: str | None = None
    awake: asyncio.Event = field(default_factory=asyncio.Event)


class Group:
    """This instance as one of `members`, which are URLs by name in failover order.

    directory: for the highest epoch. is_witness: whether it only votes. tls: returns the configuration for `https`.
    encrypts: whether it has a key for stored secrets. has_replies: set whenever another member has answered.
    changed_at: when this member last saw the primary change, on the clock `uptime`.
    """

    def __init__(
        self,
        member: str,
        members: Mapping[str, str],
        key: str,
        directory: Path,
        registry: CollectorRegistry,
        *,
        is_witness: bool = False,
        encrypts: bool = False,
        tls: Callable[[], ssl.SSLContext] = ssl.create_default_context,
        uptime: Callable[[], float] = seconds_since_boot,
        clock: Callable[[], int] = unix_milliseconds,
    ) -> None:
        self.name, self.members = member, members
        self.uptime, self.clock = uptime, clock
        self.changed_at = uptime()
        self._authorization = f"Bearer {key}".encode()
        self._file = EpochFile(directory / "epoch")
        self.election = Election(member, list(members), uptime(), self._file.epoch, Timing(), is_witness=is_witness)
        self._links = {name: _Link(Connection(url, key, tls)) for name, url in members.items() if name != member}
        uses_tls = all(members[name].lower().startswith("https:") for name in self._links)
        self.replication = Replication(self.election, list(members), Report(uses_tls=uses_tls, encrypts=encrypts))
        self.has_replies = asyncio.Event()
        self._key, self._tls = key, tls
        self._polled_report = self.replication.local
        self._shared = SharedEntries()
        self._metrics = GroupMetrics(registry)
        self._logged_primary: str | None = None

    def epoch(self) -> int | None:
        """Return the epoch while this member may act as the primary."""
        now = self.uptime()
        primary = self.election.primary(now)
        return primary.epoch if primary and self.election.seconds_left(now) else None

    def primary_with_epoch(self) -> tuple[str, int] | None:
        primary = self.election.primary(self.uptime())
        return (primary.name, primary.epoch) if primary else None

    def seconds_left(self) -> float:
        now = self.uptime()
        primary = self.election.primary(now)
        # A new primary first copies newer receivers and rules. If it cannot, late ones are better than no alerts.
        is_catching_up = primary and now < primary.since + _CATCH_UP_SECONDS and self.replication.newer_member()
        return 0.0 if is_catching_up else self.election.seconds_left(now)

    def primary(self) -> str | None:
        primary = self.election.primary(self.uptime())
        return primary.name if primary else None

    def error_of(self, member: str) -> str | None:
        return self._links[member].error if member in self._links else None

    def share(self, entry: Entry) -> None:
        self._shared.put(entry)
        self.poll()

    def poll(self) -> None:
        """Exchange the latest state with all other members."""
        self._polled_report = self.replication.local
        self._broadcast(Request("status", self.name, self.uptime()))

    def connect(self, member: str, path: str) -> Connection:
        return Connection(self.members[member], self._key, self._tls, path)

    def entries(self, topic: str) -> Mapping[str, Entry]:
        return self._shared.of(topic)

    def hand_over(self, successor: str) -> None:
        """Ask the primary to return its votes in favour of another member."""
        request = Request("hand over", self.name, self.uptime(), successor=successor)
        self.election.answer(request, request.sent_at)
        self._broadcast(request)

    async def run(self) -> None:
        """Take part in the election until the task is cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for name in self._links:
                tasks.create_task(self._serve_link(name))
            tasks.create_task(self._save_epochs())
            tasks.create_task(self._remove_expired())
            while True:
                if request := self.election.tick(self.uptime()):
                    self._broadcast(request)
                if self.replication.local != self._polled_report:
                    self.poll()
                self._report()
                await asyncio.sleep(_TICK_SECONDS)

    async def leave(self) -> None:
        """Let another member take over at once. Call this after `run` and all deliveries have ended."""
        request = self.election.resign(self.uptime()) or Request("status", self.name, self.uptime())
        try:
            await asyncio.gather(*(self._exchange(name, request) for name in self._links), return_exceptions=True)
        finally:
            for link in self._links.values():
                await link.connection.close()

    def authenticate(self, request: requests.Request) -> Response | None:
        """Return the rejection of a request that lacks the key."""
        if secrets.compare_digest(request.headers.get("authorization", "").encode(), self._authorization):
            return None
        return PlainTextResponse("the key differs from that in members_key_file", 401)

    async def respond(self, request: requests.Request) -> Response:
        """Answer `POST /group/vote`."""
        if rejection := self.authenticate(request):
            return rejection
        try:
            body = _REQUEST_BODY.validate_python(json.loads(await read_body(request)))
        except ValueError, RecursionError, requests.ClientDisconnect:
            return PlainTextResponse("the body is not a request of a member", 400)
        sender = body.request.sender
        if body.recipient != self.name or sender == self.name:
            return PlainTextResponse(f"this is the member {self.name}; check `member` and the URLs in `members`", 409)
        # Majorities of lists that differ by one member still overlap.
        if len(self.members.keys() ^ body.members) > 1:
            return PlainTextResponse(f"the lists differ by more than one member: {', '.join(self.members)}", 409)
        self._shared.merge(sender, body.shared)
        reply = self.election.answer(body.request, self.uptime())
        if sender in self._links and body.report != self.replication.reports.get(sender):
            self._links[sender].awake.set()  # only a reply has a known age
        content = _encode(_ReplyBody(list(self.members), reply, self._shared.batch_for(sender), self.replication.local))
        return Response(content, media_type="application/json")

    def _broadcast(self, request: Request) -> None:
        for link in self._links.values():
            if link.waiting is None or request.kind != "status":
                link.waiting = request
                link.awake.set()

    async def _serve_link(self, name: str) -> None:
        link = self._links[name]
        while await link.awake.wait():
            link.awake.clear()
            request, link.waiting = link.waiting or Request("status", self.name, self.uptime()), None
            try:
                members = await self._exchange(name, request)
            except Exception as error:  # of any kind: the election must go on
                self.replication.forget(name)
                problem = str(error) if isinstance(error, MemberError) else "its response is not that of a member"
            else:
                problem = "" if members == list(self.members) else f"its list of members differs: {', '.join(members)}"
                if self._shared.has_updates_for(name):
                    link.awake.set()
            if problem and not link.error:
                logger.warning("problem with the member %s: %s", name, problem)
            elif link.error and not problem:
                logger.info("the member %s responds as expected", name)
            link.error = problem or None

    async def _exchange(self, name: str, request: Request) -> list[str]:
        """Send a request to a member, apply its reply, and return its list of members."""
        asked_at, shared = self.uptime(), self._shared.batch_for(name)
        content = _encode(_RequestBody(name, list(self.members), request, shared, self.replication.local))
        body = _REPLY_BODY.validate_python(json.loads(await self._links[name].connection.post(content)))
        self._shared.merge(name, body.shared)  # first, so that a new primary knows what its voters know
        self.election.receive(name, request, body.reply, self.uptime())
        self.replication.receive(name, body.report, asked_at)
        self.has_replies.set()
        return body.members

    async def _save_epochs(self) -> None:
        # Votes do not wait for this. With a slow disk, they would always arrive after the end of the campaign.
        while True:
            await self._file.save(self.election.voter.highest_epoch)
            self.replication.local = replace(self.replication.local, saved_epoch=self._file.epoch)
            await asyncio.sleep(_TICK_SECONDS)

    async def _remove_expired(self) -> None:
        while True:
            await asyncio.sleep(_SWEEP_SECONDS)
            self._shared.remove_expired(self.clock())

    def _report(self) -> None:
        now = self.uptime()
        primary = self.election.primary(now)
        if (name := primary.name if primary else None) != self._logged_primary:
            self._logged_primary, self.changed_at = name, now
            if primary:
                logger.info("the primary is %s", primary.name, extra={"epoch": primary.epoch})
            else:
                logger.warning("there is no primary; notifications wait until one is elected")
        statuses = (self.election.status_of(member, now) for member in self.members)
        self._metrics.primary.set(self.election.seconds_left(now) > 0)
        self._metrics.epoch.set(primary.epoch if primary else 0)
        self._metrics.voting.set(sum(status.is_voting for status in statuses if status))
        self._metrics.errors.set(sum(link.error is not None for link in self._links.values()))


def _encode(body: Any) -> bytes:
    return json.dumps(asdict(body)).encode()


async def read_body(request: requests.Request) -> bytearray:
    body = bytearray()
    async for chunk in request.stream():
        body += chunk
        if len(body) > MAX_BODY_BYTES:
            raise ValueError("too large")
    return body
