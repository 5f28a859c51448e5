"""One exchange with a recipient: its worker thread, time limit, connections and secrets."""

import asyncio
import json
import socket
import ssl
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from tempfile import NamedTemporaryFile
from urllib.parse import quote_plus

import anyio
from pydantic import SecretStr

from spanhouse_alerting.delivery.targets import ForbiddenTarget, Targets
from spanhouse_alerting.files.connections import TlsConfig
from spanhouse_alerting.records.notification import Attempt, Thread

TIMEOUT_SECONDS: float = 10
"""The default limit for a whole exchange, from resolving the name to the last byte of the response."""
NO_RESPONSE = "no response within"
_CONNECT_SECONDS = 30
_MAX_RESPONSE_LENGTH = 300


class DeliveryError(Exception):
    """Raised if a recipient did not accept a message. The keyword arguments are those of `Attempt`."""

    def __init__(
        self, response: str, *, is_permanent: bool = False, needs_correction: bool = False, retry_after: int = 0
    ) -> None:
        super().__init__(response)
        self.is_permanent = is_permanent
        self.needs_correction = needs_correction
        self.retry_after = retry_after


class Exchange:
    """Opens the connections and reads the secrets of an attempt, so that it can end the former and mask the latter.

    seconds: its time limit. accepted_recipients: the email addresses that have the message, also from earlier attempts.
    rendering_seconds: additional time before the first connection. targets: the only addresses that it may call.
    thread: the one that the notification continues. new_thread: set by an integration that has begun one.
    """

    def __init__(
        self,
        seconds: float = 0,
        accepted_recipients: tuple[str, ...] = (),
        rendering_seconds: float = 0,
        targets: Targets | None = None,
        thread: Thread | None = None,
    ) -> None:
        self.seconds = seconds or TIMEOUT_SECONDS
        self.accepted_recipients = accepted_recipients
        self.thread = thread
        self.new_thread: Thread | None = None
        self._deadline = time.monotonic() + self.seconds + rendering_seconds
        self._targets = targets
        self._sockets: list[socket.socket] = []
        self._secrets: set[str] = set()
        self._lock = threading.Lock()

    @property
    def is_expired(self) -> bool:
        return time.monotonic() >= self._deadline

    async def cancel_at_deadline(self, scope: anyio.CancelScope) -> None:
        while not self.is_expired:  # noqa: ASYNC110 - the first connection moves the deadline
            await anyio.sleep(min(self._deadline - time.monotonic(), self.seconds))
        scope.cancel()

    @property
    def seconds_per_address(self) -> float:
        """The limit for connecting to one address of a host, which leaves time for the next one."""
        return min(self.seconds / 2, _CONNECT_SECONDS)

    def resolve(self, host: str) -> list[str]:
        """Start the time limit, and return the allowed addresses of a host, or its name if all are allowed."""
        with self._lock:
            self._deadline = min(self._deadline, time.monotonic() + self.seconds)
        try:
            return self._targets.resolve(host) if self._targets else [host]
        except ForbiddenTarget as error:
            raise DeliveryError(str(error), needs_correction=True) from None

    def adopt(self, connection: socket.socket) -> socket.socket:
        """Shut a new connection down when the exchange ends. Raises TimeoutError if it has ended."""
        with self._lock:
            # Name resolution cannot be interrupted. After the deadline, another process may be the leader.
            if self.is_expired:
                connection.close()
                raise TimeoutError
            # TLS detaches the original from its descriptor.
            self._sockets.append(connection.dup())
        connection.settimeout(None)
        return connection

    def connect(self, host: str, port: int) -> socket.socket:
        """Open a connection that is shut down when the exchange ends."""
        *others, last = self.resolve(host)
        for address in others:
            with suppress(OSError):
                return self.adopt(socket.create_connection((address, port), self.seconds_per_address))
        return self.adopt(socket.create_connection((last, port), self.seconds_per_address))

    def close(self) -> None:
        """Shut down all connections. This ends a thread that waits for a recipient, also for one that trickles."""
        with self._lock:
            self._deadline = -float("inf")
            for connection in self._sockets:
                with connection, suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)

    def reveal(self, secret: SecretStr | None, file: Path | None = None) -> str:
        """Return a secret or the content of its file, or an empty text if neither is set."""
        text = read_file(file) if file else secret.get_secret_value() if secret else ""
        self.conceal(text)
        return text

    def conceal(self, *secrets: str) -> None:
        """Mask these strings in the response. Recipients and libraries quote requests in their errors."""
        with self._lock:
            # Masking a string of a few characters would mangle the response, and reveal the string by that.
            for secret in (secret for secret in secrets if len(secret) > 3):
                self._secrets.update((secret, json.dumps(secret)[1:-1], quote_plus(secret, errors="replace")))

    def mask(self, response: str) -> str:
        with self._lock:
            for secret in sorted(self._secrets, key=len, reverse=True):
                response = response.replace(secret, "<secret>")
        return response


async def run_exchange(
    integration: str, send: Callable[[Exchange], str], clock: Callable[[], int], exchange: Exchange | None = None
) -> Attempt:
    """Run `send` in a worker thread, and describe its response or error as an attempt."""
    exchange = exchange or Exchange()
    failure: DeliveryError | None = None
    scope = anyio.CancelScope()
    timer = asyncio.create_task(exchange.cancel_at_deadline(scope))
    try:
        with scope:
            # With a limiter of its own, the thread does not wait for those of queries.
            limiter = anyio.CapacityLimiter(1)
            response = await anyio.to_thread.run_sync(send, exchange, abandon_on_cancel=True, limiter=limiter)
        if scope.cancelled_caught:
            raise TimeoutError
    except DeliveryError as error:
        failure = error
    except Exception as error:  # Custom receivers can raise anything, and must not stop the others.
        # The text of a UnicodeError quotes a character, which may be that of a password.
        reason = f"{type(error).__name__}: {getattr(error, 'reason', '') if isinstance(error, UnicodeError) else error}"
        failure = DeliveryError(f"{NO_RESPONSE} {exchange.seconds:g} s" if exchange.is_expired else reason)
    finally:
        timer.cancel()
        exchange.close()
    response = truncate(single_line(exchange.mask(str(failure or response))), _MAX_RESPONSE_LENGTH)
    if failure is None:
        return Attempt(
            integration=integration, at=clock(), is_delivered=True, response=response, thread=exchange.new_thread
        )
    return Attempt(
        integration=integration,
        at=clock(),
        is_delivered=False,
        response=response,
        is_permanent=failure.is_permanent,
        needs_correction=failure.needs_correction,
        retry_after=failure.retry_after,
        accepted_recipients=exchange.accepted_recipients,
    )


def read_file(path: Path) -> str:
    """Return the content of a file without surrounding whitespace. A missing file may be about to be replaced."""
    try:
        return path.read_text(encoding="utf-8-sig").strip()
    except UnicodeError as error:
        raise DeliveryError(f"cannot read {path}: it is not UTF-8", needs_correction=True) from error
    except OSError as error:
        raise DeliveryError(f"cannot read {path}: {error.strerror}") from error


def create_tls_context(config: TlsConfig) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    if config.min_version == "TLS13":
        context.minimum_version = ssl.TLSVersion.TLSv1_3
    if config.max_version == "TLS12":
        context.maximum_version = ssl.TLSVersion.TLSv1_2
    try:
        if config.insecure_skip_verify:
            context.check_hostname = False
            context.verify_mode = ssl.CERT_NONE
        elif config.ca or config.ca_file:
            context.load_verify_locations(config.ca_file, cadata=config.ca or None)
        else:
            context.load_default_certs()
        if config.cert or config.cert_file:
            _load_client_certificate(context, config)
    except OSError as error:
        raise DeliveryError(f"cannot load the certificates of tls_config: {error}") from error
    return context


def _load_client_certificate(context: ssl.SSLContext, config: TlsConfig) -> None:
    with ExitStack() as stack:

        def save(text: str) -> str:
            """Write a temporary file that only this user can read, because `ssl` accepts no keys from memory."""
            file = stack.enter_context(NamedTemporaryFile(buffering=0))
            file.write(text.encode())
            return file.name

        key_file = save(config.key.get_secret_value()) if config.key else config.key_file
        # Without a password, OpenSSL would ask for that of an encrypted key on the terminal.
        context.load_cert_chain(config.cert_file or save(config.cert), key_file, password="")


def single_line(text: str) -> str:
    """Replace each run of whitespace and control characters with one space."""
    return " ".join("".join(character if character.isprintable() else " " for character in text).split())


def truncate(text: str, length: int) -> str:
    """Shorten a string to `length` UTF-16 units, in which some services count. They are never fewer than characters."""
    units = text.encode("utf-16-le", "replace")
    return text if len(units) <= 2 * length else units[: 2 * (length - 1)].decode("utf-16-le", "ignore") + "…"
