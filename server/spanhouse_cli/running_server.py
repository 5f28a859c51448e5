"""HTTP requests of commands to a running Spanhouse."""

import os
import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
lazy import ssl

from spanhouse_runtime.http_client import InvalidProxy, create_client, describe_failure, proxy_from_environment
from spanhouse_server import runtime_file
from spanhouse_server.configuration.address import Address, parse_address
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.configuration.sources import TOKEN_VARIABLE
lazy import httpx2

from spanhouse_cli.errors import CommandError, InvalidConfiguration, not_running
from spanhouse_cli.server_url import CommandConfiguration

_DOT_SEGMENT = re.compile(r"(?<=/)\.\.?(?=/|$)")
# What versions of OpenSSL report for an answer in plain HTTP.
_NOT_TLS = re.compile("wrong version number|record layer failure|packet length too long")


@dataclass(frozen=True, slots=True)
class Server:
    """A running Spanhouse server.

    url: with the path prefix, if it has one.
    token: sent with each request.
    certificate: the only one to trust. Without it, the system's authorities must vouch for the host of the URL.
    source: the loopback address from which to send, if the token is the owner token of a server on this machine.
    proxy: the URL of an HTTP proxy, or empty.
    """

    url: str
    token: str = field(default="", repr=False)
    certificate: Path | None = None
    source: str | None = None
    proxy: str = field(default="", repr=False)

    @classmethod
    def at(cls, address: Address, certificate: Path | None, token: str, source: str | None = None) -> Server:
        """Return the server that listens on an address. certificate: its own, None if it does not use TLS."""
        return cls(f"{'https' if certificate else 'http'}://{address}", token, certificate, source)

    @property
    def is_owner(self) -> bool:
        return self.source is not None

    def request(
        self,
        method: str,
        path: str,
        body: bytes | None = None,
        headers: Mapping[str, str] | None = None,
        timeout: float = 5.0,
        *,
        on_event: Callable[[bytes], None] | None = None,
    ) -> tuple[int, bytes]:
        """Return status code and body of a response. Raises CommandError if there is none.

        on_event: gets each line of a successful response when it arrives, which leaves the body empty.
        """
        with self.open(method, path, body, headers or {}, timeout) as response:
            if not (on_event and response.status_code == 200):
                return response.status_code, response.read()
            _report_lines(response, on_event)
            return response.status_code, b""

    @contextmanager
    def open(
        self, method: str, path: str, body: bytes | None, headers: Mapping[str, str], timeout: float
    ) -> Iterator[httpx2.Response]:
        """Provide a response whose body is not read yet. Raises CommandError if there is none, or if it breaks off."""
        headers = {**({"Authorization": f"Bearer {self.token}"} if self.token else {}), **headers}
        path, mark, query = path.partition("?")
        path = _DOT_SEGMENT.sub(lambda dots: "%2E" * len(dots[0]), path)  # the name `..` would select another path
        tls = self._trust_certificate if self.certificate else None
        response = None
        try:
            with (
                create_client(self.url, tls=tls, proxy=self.proxy, local_address=self.source) as client,
                client.stream(
                    method, self.url + path + mark + query, content=body, headers=headers, timeout=timeout
                ) as response,
            ):
                yield response
        except InvalidProxy as error:
            raise InvalidConfiguration(str(error)) from None
        except (httpx2.HTTPError, httpx2.InvalidURL) as error:
            reason = describe_failure(error)
            if response is not None:
                raise CommandError(f"the response of {self.url} broke off ({reason})") from error
            if "CERTIFICATE_VERIFY_FAILED" in reason and not self.certificate:
                advice = "If your own authority has issued it, set SSL_CERT_FILE to the certificate of that authority"
                raise CommandError(f"the certificate of {self.url} is not trusted ({reason}). {advice}") from error
            if _NOT_TLS.search(reason):
                raise CommandError(
                    f"{self.url} does not use TLS ({reason}). Try http:// instead of https://"
                ) from error
            raise CommandError(
                f"no Spanhouse answers at {self.url} ({reason}). Start one with `spanhouse up`, or select another one "
                "with --url, --http or --data-dir"
            ) from error

    def _trust_certificate(self) -> ssl.SSLContext:
        try:
            context = ssl.create_default_context(cafile=self.certificate)
        except OSError as error:
            raise CommandError(f"cannot read {self.certificate} (tls_cert): {error.strerror or error}") from error
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        context.check_hostname = False  # the address may not be in the certificate, which is trusted itself
        return context


def _report_lines(response: httpx2.Response, on_event: Callable[[bytes], None]) -> None:
    rest = b""
    with suppress(httpx2.RemoteProtocolError):  # the caller notices that the last event is missing
        for chunk in response.iter_bytes():
            *lines, rest = (rest + chunk).split(b"\n")
            for line in lines:
                on_event(line + b"\n")


def find_server(configuration: CommandConfiguration, *, prefers_token: bool = False) -> Server:
    """Return the server at the URL or at `http` if one is set, otherwise that on `data_dir`, or the default one.

    The one on `data_dir` gets its owner token, and others the token in the environment.
    prefers_token: whether a token in the environment replaces the owner token.
    """
    if url := configuration.url:
        return Server(url, _read_token_variable(), proxy=proxy_from_environment(url))
    if prefers_token and (token := _read_token_variable()):
        return replace(find_server(configuration), token=token, source=None)
    settings = configuration.settings
    local = find_local_server(settings.data_dir)
    if not configuration.overrides("http", "data_dir") or settings.http.port == 0:
        if local:
            return local
        if configuration.origins["data_dir"].source == "flag":
            raise not_running(settings.data_dir, "--http")
    if local and local.is_owner and local.url.endswith(f"//{settings.http.reachable}"):
        return local
    return Server.at(settings.http.reachable, settings.tls_cert, _read_token_variable())


def find_collector(configuration: Configuration) -> Server:
    """Return the receiver of OTLP/HTTP, selected as in `find_server`, with the token in the environment."""
    settings = configuration.settings
    address, certificate = settings.otlp_http.main, settings.tls_cert
    if not configuration.overrides("otlp_http", "data_dir") or (isinstance(address, Address) and address.port == 0):
        content = runtime_file.read(settings.data_dir / "spanhouse.json") or {}
        if isinstance(content.get("otlp_http"), str):
            address = parse_address(content["otlp_http"])
            certificate = Path(content["tls_cert"]) if content.get("tls_cert") else None
        elif configuration.origins["data_dir"].source == "flag":
            raise not_running(settings.data_dir, "--otlp-http")
    if not isinstance(address, Address):
        raise InvalidConfiguration(f"this command does not support Unix sockets, but otlp_http is {address}")
    return Server.at(address.reachable, certificate, _read_token_variable())


def find_local_server(data_dir: Path) -> Server | None:
    """Return the server that runs on a data directory, or that was killed there."""
    content = runtime_file.read(data_dir / "spanhouse.json") or {}
    if not isinstance(content.get("http"), str):
        return None
    address = Address.parse(content["http"]).reachable
    certificate = Path(content["tls_cert"]) if content.get("tls_cert") else None
    try:
        owner_token = (data_dir / "owner.token").read_text("ascii").strip()
    except OSError, ValueError:
        return Server.at(address, certificate, _read_token_variable())
    # The owner token only counts from loopback, also if the server listens on another address of this machine.
    return Server.at(address, certificate, owner_token, source="::1" if ":" in address.host else "127.0.0.1")


def _read_token_variable() -> str:
    token = os.environ.get(TOKEN_VARIABLE, "").strip()
    if not (token.isascii() and token.isprintable()):
        raise InvalidConfiguration(f"{TOKEN_VARIABLE} is not an API token: it contains a line break or other symbols")
    return token
