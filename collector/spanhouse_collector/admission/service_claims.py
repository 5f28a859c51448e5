"""Which namespace has the plain name of a service. Collectors share these claims through the store."""

import logging
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

import anyio
from spanhouse_storage import QueryLimits, QueryTimeout, QueryTooLarge, Store
from spanhouse_storage.rows import encode_rows

from spanhouse_collector.background_job import BackgroundJob

logger = logging.getLogger(__name__)

MAX_CLAIMS = 50_000
MAX_NAME_LENGTH = 255
CLAIM_SECONDS = 7 * 86_400
_RENEW_SECONDS = 3600
_SAVE_SECONDS, _LOAD_SECONDS = 1.0, 10.0
_LIMITS = QueryLimits(seconds=10, threads=1)

_IS_VALID = f"now() - INTERVAL {CLAIM_SECONDS} SECOND"
_CLAIMS = f"""
SELECT tenant, name, namespace, since, toUnixTimestamp(max(renewed)) AS last_seen FROM service_claims
WHERE renewed > {_IS_VALID} GROUP BY tenant, name, namespace, since ORDER BY since LIMIT {2 * MAX_CLAIMS}
"""  # noqa: S608
_NAMESPACED = f"""
SELECT tenant, r.service::String AS name, attributes['service.namespace'] AS namespace,
    toUnixTimestamp64Milli(min(r.first_seen)) AS since, toUnixTimestamp(max(r.last_seen)) AS last_seen
FROM resources AS r
WHERE namespace != '' AND attributes['service.name'] != '' AND NOT startsWith(name, concat(namespace, '/')) AND %s
GROUP BY tenant, name, namespace ORDER BY since LIMIT {2 * MAX_CLAIMS}
"""  # noqa: S608
# Resources of metrics claim nothing. Only the last spans are read, because there can be billions.
_SENDS_SPANS = """id IN (
    SELECT resource_id FROM spans_v2 WHERE ts >= toDateTime({newest:Int64}, 'UTC') - INTERVAL 1 HOUR)"""


class Claim(NamedTuple):
    """The right of a namespace to the plain name of a service.

    since: unix milliseconds.
    renewed: when the namespace last sent spans, in unix seconds and up to an hour ago.
    """

    since: int
    namespace: str
    renewed: int


type Key = tuple[str, str]
"""Tenant and name of a service."""


class ServiceClaims:
    """The first namespace that uses a name has it, until it sends no spans for CLAIM_SECONDS. Thread-safe."""

    def __init__(self, clock: Callable[[], float] = time.time) -> None:
        self._clock = clock
        self._claims: dict[Key, Claim] = {}
        self._unsaved: dict[Key, Claim] = {}
        self._lock = threading.Lock()
        self._next_cleanup = 0.0

    def claim(self, tenant: str, name: str, namespace: str) -> str:
        """Record that a namespace uses a name, and return the namespace that has this name."""
        now, key = self._clock(), (tenant, name)
        with self._lock:
            claim = self._claims.get(key)
            if claim is None or claim.renewed <= now - CLAIM_SECONDS:
                if max(len(name), len(namespace)) > MAX_NAME_LENGTH or not (claim or self._make_room(now)):
                    return namespace
                claim = self._claims[key] = self._unsaved[key] = Claim(int(now * 1000), namespace, int(now))
            elif claim.namespace == namespace and claim.renewed <= now - _RENEW_SECONDS:
                self._claims[key] = self._unsaved[key] = claim._replace(renewed=int(now))
            return claim.namespace

    def find_owner(self, tenant: str, name: str, default: str) -> str:
        """Return the namespace that has a name, without claiming it."""
        claim = self._claims.get((tenant, name))
        return claim.namespace if claim and claim.renewed > self._clock() - CLAIM_SECONDS else default

    def merge(self, claims: Iterable[tuple[Key, Claim]], *, is_saved: bool = True) -> None:
        """Add the claims of other processes. Of two for one name, the earlier one wins."""
        now = self._clock()
        for key, claim in claims:
            with self._lock:
                own = self._claims.get(key)
                if claim.renewed <= now - CLAIM_SECONDS or not (own or self._make_room(now)):
                    continue
                is_renewal = own is not None and claim[:2] == own[:2] and claim.renewed > own.renewed
                if own is None or own.renewed <= now - CLAIM_SECONDS or claim[:2] < own[:2] or is_renewal:
                    self._claims[key] = claim
                    self._unsaved.pop(key, None)
                    if not is_saved:
                        self._unsaved[key] = claim

    def list_unsaved(self) -> dict[Key, Claim]:
        with self._lock:
            return dict(self._unsaved)

    def mark_saved(self, claims: Mapping[Key, Claim]) -> None:
        with self._lock:
            self._unsaved = {key: claim for key, claim in self._unsaved.items() if claims.get(key) != claim}

    def _make_room(self, now: float) -> bool:
        """Return whether another name can be claimed. Expired claims are removed at most once an hour."""
        if len(self._claims) >= MAX_CLAIMS and now >= self._next_cleanup:
            self._next_cleanup = now + _RENEW_SECONDS
            self._claims = {key: claim for key, claim in self._claims.items() if claim.renewed > now - CLAIM_SECONDS}
            self._unsaved = {key: claim for key, claim in self._unsaved.items() if key in self._claims}
            if len(self._claims) >= MAX_CLAIMS:
                logger.warning(
                    "%d services have a namespace: further names are not checked for collisions; set "
                    "qualify_service_names to always",
                    MAX_CLAIMS,
                )
        return len(self._claims) < MAX_CLAIMS


class ClaimExchange(BackgroundJob):
    """Saves new claims within a second, and loads those of other collectors. Requests never wait for it."""

    def __init__(self, store: Store, claims: ServiceClaims) -> None:
        super().__init__("share the namespaces of service names", _SAVE_SECONDS, store, _LIMITS)
        self._claims = claims
        self._loaded_at: float | None = None

    async def attempt_within(self, seconds: float) -> None:
        with anyio.move_on_after(seconds):
            await self.attempt()

    async def save(self) -> None:
        if self._claims.list_unsaved():
            await self.attempt()

    def is_due(self) -> bool:
        return self._loaded_at is None or not self._store.is_embedded or bool(self._claims.list_unsaved())

    async def step(self) -> None:
        if self._loaded_at is None:
            self._claims.merge(_parse(rows := await self._rows(_CLAIMS)))
            if not rows:
                await self._adopt_stored_services()
            self._loaded_at = time.monotonic()
        elif not self._store.is_embedded and time.monotonic() - self._loaded_at >= _LOAD_SECONDS:
            await anyio.to_thread.run_sync(self._claims.merge, _parse(await self._rows(_CLAIMS)))
            self._loaded_at = time.monotonic()
        if unsaved := self._claims.list_unsaved():
            rows = [{"tenant": tenant, "name": name, **claim._asdict()} for (tenant, name), claim in unsaved.items()]
            block = encode_rows(rows, {"renewed": "UInt32"})
            await self._store.queries.insert("service_claims", list(rows[0]), block, limits=self._limits)
            self._claims.mark_saved(unsaved)

    async def _adopt_stored_services(self) -> None:
        """Let services keep their names that sent spans before claims were recorded."""
        try:
            if rows := await self._rows(_NAMESPACED % f"r.last_seen > {_IS_VALID}"):
                rows = await self._rows(_NAMESPACED % _SENDS_SPANS, newest=max(row["last_seen"] for row in rows))
        except (QueryTimeout, QueryTooLarge) as error:
            logger.warning("cannot read the namespaces of stored spans, the next spans claim the names: %s", error)
        else:
            self._claims.merge(_parse(rows), is_saved=False)


def _parse(rows: Iterable[Mapping[str, Any]]) -> Iterable[tuple[Key, Claim]]:
    return (((row["tenant"], row["name"]), Claim(row["since"], row["namespace"], row["last_seen"])) for row in rows)
