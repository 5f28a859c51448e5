"""The checks, rules, objectives and receivers of the API, which the primary changes and the other members copy."""

import asyncio
import json
import logging
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import asdict, replace

from pydantic import TypeAdapter
from spanhouse_alerting.standby.member import Changes, RecordKey, Records, SharedRecord
from spanhouse_query.interface.endpoints import Problem, conflict
from spanhouse_runtime.periodic import Job, OperationalError
from starlette.requests import ClientDisconnect, Request
from starlette.responses import PlainTextResponse, Response

from spanhouse_monitors.primary.connection import CONFIGURATION_PATH, MAX_BODY_BYTES, MemberError
from spanhouse_monitors.primary.group import Group, read_body
from spanhouse_monitors.primary.replication import Report, Step, Version
from spanhouse_monitors.primary.stored_configuration import StoredConfiguration

logger = logging.getLogger("spanhouse")

_WAIT_SECONDS = 10.0
_COPY_SECONDS = 30.0
_PAUSE_SECONDS = 1.0
_REQUEST = TypeAdapter(tuple[str, Report])
_SNAPSHOT = TypeAdapter(tuple[Version, list[tuple[RecordKey, SharedRecord]]])


class SharedConfiguration:
    """Carries out the steps of `Replication`, and implements `GroupConfiguration`."""

    _store: StoredConfiguration

    def __init__(self, group: Group) -> None:
        self._group = group
        self._replication = group.replication
        self._records: Records = {}
        self._lock = asyncio.Lock()
        self._is_in_doubt = True  # whether the store may differ from `_records`
        self._edited_version = Version()

    def refusal(self) -> str | None:
        return self._replication.refusal(self._group.uptime())

    @asynccontextmanager
    async def editing(self) -> AsyncIterator[None]:
        if reason := self.refusal():
            raise conflict(reason)
        async with self._lock:
            await self._load()
            # Asking first turns most failures into a refusal, which leaves no doubt about the change.
            start = self._group.uptime()
            self._group.poll()
            await _wait(lambda: self.refusal() or not self._replication.refusal(self._group.uptime(), start))
            if reason := self._replication.refusal(self._group.uptime(), start):
                raise conflict(reason)
            self._edited_version = self._replication.next_version(self._group.uptime())
            yield

    async def commit(self, changes: Changes) -> None:
        version, replication = self._edited_version, self._replication
        records = {key: record for key, record in {**self._records, **changes}.items() if record}
        instances = {name: report for name, report in replication.reports.items() if report.is_loaded}
        if reason := self._find_exposure(records, instances):
            raise conflict(reason)
        if len(_encode(version, records)) > MAX_BODY_BYTES:
            raise conflict(f"members share at most {MAX_BODY_BYTES >> 20} MiB of configuration; use files for more")
        await self._write(version, records)
        if not await _wait(lambda: replication.is_confirmed(version, self._group.uptime())):
            reports = {self._group.name: replication.local, **replication.reports}
            errors = "; ".join(f"{name}: {report.error}" for name, report in reports.items() if report.error)
            cause = self.refusal() or errors or f"they took more than {_WAIT_SECONDS:g} s"
            detail = f"the change is in effect here, but a failover may undo it: too few members have it ({cause})"
            raise Problem(503, "unconfirmed", "The change is not confirmed", f"{detail}; send it again")

    async def reread(self) -> None:
        """Read records that this process has stored in another way, as a restore does. Raises StoreError."""
        async with self._lock:
            self._is_in_doubt = True
            await self._load()

    async def run(self, store: StoredConfiguration) -> None:
        """Keep the configuration equal to that of the other members, until the task is cancelled."""
        self._store = store
        job = Job("update the configuration of the group", self._follow)
        while True:
            self._group.has_replies.clear()
            if not await job.attempt():
                await asyncio.sleep(_PAUSE_SECONDS)
            with suppress(TimeoutError):
                async with asyncio.timeout(_PAUSE_SECONDS):
                    await self._group.has_replies.wait()

    async def respond(self, request: Request) -> Response:
        """Answer `POST /group/configuration` with the version and all records."""
        if rejection := self._group.authenticate(request):
            return rejection
        try:
            member, report = _REQUEST.validate_json(await read_body(request))
        except ValueError, ClientDisconnect:
            return PlainTextResponse("the body is not a request of a member", 400)
        if not self._replication.local.is_loaded:
            return PlainTextResponse("it has not read its store", 503)
        if reason := self._find_exposure(self._records, {member: report}):
            return PlainTextResponse(reason, 409)
        return Response(_encode(self._replication.local.version, self._records), media_type="application/json")

    async def _follow(self) -> None:
        error = ""
        try:
            async with self._lock:
                await self._load()
                match step := self._replication.next_step(now := self._group.uptime()):
                    case Step("copy", member):
                        await self._copy(member)
                    case Step("merge"):
                        await self._merge(step)
                    case Step("announce"):
                        await self._write(self._replication.next_version(now), self._records)
        except Exception as failure:
            error = str(failure) if isinstance(failure, OperationalError) else "see the log of this member"
            raise
        finally:
            self._replication.local = replace(self._replication.local, error=error)

    async def _copy(self, member: str) -> None:
        version, records = await self._fetch(member)
        local = self._replication.local
        awaits_merge = local.has_local_records and self._records.keys() - records.keys()
        if version >= local.version and not awaits_merge:
            await self._write(version, records)

    async def _merge(self, step: Step) -> None:
        version, records = await self._fetch(step.member)
        replication, now = self._replication, self._group.uptime()
        merged = self._records | records if version > replication.local.version else records | self._records
        if replication.next_step(now) == step and (version.epoch or merged != self._records):
            await self._write(replication.next_version(now, version), merged)

    async def _fetch(self, member: str) -> tuple[Version, Records]:
        connection = self._group.connect(member, CONFIGURATION_PATH)
        try:
            request = json.dumps([self._group.name, asdict(self._replication.local)]).encode()
            version, records = _SNAPSHOT.validate_python(json.loads(await connection.post(request, _COPY_SECONDS)))
        except (MemberError, ValueError) as error:  # the text of a ValueError may quote secrets
            reason = error if isinstance(error, MemberError) else "its response is not that of a member"
            raise OperationalError(f"cannot copy the configuration of {member}: {reason}") from None
        finally:
            await connection.close()
        return version, dict(records)

    async def _load(self) -> None:
        if self._is_in_doubt:
            version, self._records, count = await self._store.read()
            has_local_records = version is None and bool(self._records)
            # Records that disappear while the process runs were deleted on purpose.
            may_have_lost = self._replication.lacks_records or not self._replication.local.is_loaded
            self._replication.hold(
                version or Version(),
                is_verified=False,
                has_local_records=has_local_records,
                lacks_records=may_have_lost and len(self._records) < count,
            )
            self._is_in_doubt = False

    async def _write(self, version: Version, records: Records) -> None:
        local, previous = self._replication.local, self._records
        changes = {key: records.get(key) for key in previous | records if records.get(key) != previous.get(key)}
        self._is_in_doubt = True
        if local.has_local_records:
            for key in changes.keys() & previous.keys():
                logger.warning("the group changes the %s %r of the tenant %s", key.kind, key.name, key.tenant)
        elif not local.version.epoch:  # after a crash, the records must not pass for local ones
            await self._store.write(Version(), {}, 0)
        await self._store.write(version, changes, len(records))
        self._records, self._is_in_doubt = records, False
        self._replication.hold(version, is_verified=True)
        self._group.poll()

    def _find_exposure(self, records: Records, reports: dict[str, Report]) -> str | None:
        """Return why records must not be sent to the members with some reports."""
        reason = self._replication.secrets_refusal(reports)
        key = next((key for key, record in records.items() if record.has_secrets), None) if reason else None
        # The name is left out, because the record may be that of another tenant.
        return f"a {key.kind} has a secret: {reason}" if key else None


def _encode(version: Version, records: Records) -> bytes:
    return json.dumps([asdict(version), list(records.items())]).encode()


async def _wait(condition: Callable[[], object]) -> bool:
    """Return whether a condition comes true in time."""
    with suppress(TimeoutError):
        async with asyncio.timeout(_WAIT_SECONDS):
            while not condition():  # noqa: ASYNC110 - it also depends on the clock
                await asyncio.sleep(0.01)
            return True
    return False
