"""One bound for the responses that clients have not taken yet, over HTTP and gRPC, and the end of stalled clients.

150 subscribers wait for the same event of 6 MB, which counts once. Then 30 clients ask for answers of 6 MB, and stop
reading. With 20 of these, large responses have used their half of the bound. So the next one aborts the clients that
have stalled for a second. If all of them still read, it is refused instead, and they get their whole answers.
A tenant that holds little is still answered, from the other half.
"""

import asyncio
import logging
import time
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from spanhouse_runtime.resources import own_resources
from spanhouse_runtime.turns import has_room

from spanhouse_query.http_api.problems import Problem

FREE_BYTES = 64 << 10
"""What each client may hold beyond the bound, so that short responses are never refused."""
LARGE_BYTES = 1 << 20
"""From this size, a response only begins while half of the bound is free."""
MAX_BYTES = own_resources().scale(256 << 20, full_memory=2 << 30)
_STALL_SECONDS = 30.0
_CHECK_SECONDS = 1.0

_log = logging.getLogger(__name__)


class Recipient:
    """A client for which the server has data.

    progress: returns a value that changes whenever the client takes something. abort: ends the response at once.
    Only a client that is watched needs them.
    """

    def __init__(self, progress: Callable[[], object] = object, abort: Callable[[], object] = lambda: None) -> None:
        self.tenant = ""
        self._progress = progress
        self._abort = abort
        self._mark: object = None
        self._since = self._progressed_at = 0.0
        self._timer: asyncio.TimerHandle | None = None

    def await_response(self) -> None:
        """Become the recipient of the request that this task serves, whose tenant is not yet known."""
        self.tenant = ""
        _recipient.set(self)

    def watch(self) -> None:
        """Abort the client if it takes nothing for too long, from now until `rest`."""
        if self._timer is None:
            self._mark = self._progress()
            self._since = self._progressed_at = time.monotonic()
            self._check()

    def rest(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def has_stalled(self) -> bool:
        """Return whether the client pauses for longer than it had read. A slow reader takes its data in bursts."""
        return self._timer is not None and self._idle_seconds() > max(_CHECK_SECONDS, self._progressed_at - self._since)

    def abort(self, reason: str) -> None:
        _log.warning("aborted a response: %s", reason)
        self.rest()
        self._abort()

    def _idle_seconds(self) -> float:
        if (mark := self._progress()) != self._mark:
            self._mark, self._progressed_at = mark, time.monotonic()
        return time.monotonic() - self._progressed_at

    def _check(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(_CHECK_SECONDS, self._check)
        if self._idle_seconds() >= _STALL_SECONDS:
            self.abort(f"its client has taken nothing for {_STALL_SECONDS:g} s")


_recipient: ContextVar[Recipient | None] = ContextVar("recipient", default=None)


def assign_response(tenant: str) -> None:
    """Count the response to the current request as that of a tenant."""
    if recipient := _recipient.get():
        recipient.tenant = tenant


class UnsentResponses:
    """The bodies that wait for their recipients."""

    def __init__(self) -> None:
        self._sizes: Counter[str] = Counter()  # by tenant
        self._bodies: dict[Recipient, bytes] = {}
        self._holders: Counter[int] = Counter()
        self._tenants: dict[int, str] = {}

    @property
    def size(self) -> int:
        """Their bytes, in which a shared body counts once."""
        return self._sizes.total()

    def make_room(self, size: int, tenant: str) -> bool:
        """Return whether a body of this size may be sent. If necessary, stalled clients are aborted for it."""
        share = 0.5 if size >= LARGE_BYTES else 1.0
        if size <= FREE_BYTES or has_room(self._sizes, tenant, 1, MAX_BYTES, share):
            return True
        for recipient in [recipient for recipient in self._bodies if recipient.has_stalled()]:
            self._release(recipient)
            recipient.abort("its client has stopped reading, and other responses need the memory")
            if has_room(self._sizes, tenant, 1, MAX_BYTES, share):
                return True
        return False

    def is_held(self, body: bytes) -> bool:
        return id(body) in self._holders

    @contextmanager
    def hold(self, recipient: Recipient, body: bytes) -> Iterator[None]:
        """Count a body while it is sent."""
        if not self.is_held(body):
            self._tenants[id(body)] = recipient.tenant
            self._sizes[recipient.tenant] += len(body)
        self._holders[id(body)] += 1
        self._bodies[recipient] = body
        try:
            yield
        finally:
            self._release(recipient)

    def _release(self, recipient: Recipient) -> None:
        if (body := self._bodies.pop(recipient, None)) is not None:
            self._holders[id(body)] -= 1
            if not self._holders[id(body)]:
                del self._holders[id(body)]
                self._sizes -= {self._tenants.pop(id(body)): len(body)}


def no_room() -> Problem:
    detail = "slow clients hold the memory for unsent responses; try again, or ask for less"
    return Problem(503, "too-busy", "The service is busy", detail)


UNSENT = UnsentResponses()
"""Those of this process."""
