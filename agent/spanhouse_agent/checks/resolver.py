"""Resolution of host names to the addresses that the agent may check."""

from __future__ import annotations

import asyncio
import re
import socket
import threading
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from ipaddress import ip_address

from spanhouse_agent.checks.failure import Failure
from spanhouse_agent.checks.targets import Address, Targets, parse_address

_HOST = re.compile(r"[a-z0-9_.:-]+")


class Resolver:
    """Resolver without a cache, because checks must notice when DNS fails.

    A lookup blocks and cannot be cancelled. Each name therefore gets a thread of its own, which all checks of this name
    share: in a pool, a few slow names would delay all others.
    """

    def __init__(self, targets: Targets) -> None:
        self._targets = targets
        self._lookups: dict[str, Future[list[Address]]] = {}

    async def resolve(self, host: str, *, is_name_server: bool = False) -> list[Address]:
        """Return the allowed addresses of a host, in the order in which to try them."""
        if not self._targets.may_resolve(host):
            raise Failure("not_allowed", f"{host} is not in the agent's `targets`")
        literal = parse_address(host)
        addresses = [literal] if literal else await asyncio.wrap_future(self._start_lookup(host))
        allows = partial(self._targets.allows, host, is_name_server=is_name_server)
        if allowed := list(filter(allows, addresses)):
            return allowed
        subject = host if literal else f"{addresses[0]}, the address of {host},"
        raise Failure("not_allowed", f"{subject} is not in the agent's `targets`")

    def require_allowed_by_proxy(self, host: str) -> None:
        """Raise a Failure unless a proxy may be asked for a host. It resolves names itself, so networks allow none."""
        if not _HOST.fullmatch(host):
            raise Failure("invalid", f"{host!r} is not a valid host")
        address = parse_address(host)
        with suppress(OSError):  # Proxies also accept spellings such as 0x7f.1.
            address = ip_address(socket.inet_aton(host.removesuffix(".")))
        if not (self._targets.allows(host, address) if address else self._targets.allows_name(host)):
            hint = "" if address else "; behind a proxy, a name must be listed as a name"
            raise Failure("not_allowed", f"{host} is not in the agent's `targets`{hint}")

    def _start_lookup(self, host: str) -> Future[list[Address]]:
        if lookup := self._lookups.get(host):
            return lookup
        lookup = self._lookups[host] = Future()
        lookup.set_running_or_notify_cancel()  # So the timeout of one check does not cancel it for the others.
        try:
            threading.Thread(target=self._complete, args=(host, lookup), name="resolver", daemon=True).start()
        except RuntimeError:
            del self._lookups[host]
            raise Failure("resources", f"the agent cannot start a thread to resolve {host}") from None
        return lookup

    def _complete(self, host: str, lookup: Future[list[Address]]) -> None:
        try:
            try:
                addresses = _look_up(host)
            finally:
                del self._lookups[host]
        except Exception as error:
            lookup.set_exception(error)
        else:
            lookup.set_result(addresses)


def _look_up(host: str) -> list[Address]:
    try:
        entries = socket.getaddrinfo(host.encode(), None, type=socket.SOCK_STREAM)
    except socket.gaierror as error:
        raise Failure("dns", f"cannot resolve {host}: {str(error.strerror).lower()}") from None
    return list(dict.fromkeys(ip_address(entry[4][0]) for entry in entries))
