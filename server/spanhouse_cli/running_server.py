"""HTTP requests of commands to a running Spanhouse."""

import os
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
lazy import ssl

from spanhouse_runtime.http_client import create_client, describe_failure
from spanhouse_server import runtime_file
from spanhouse_server.configuration.address import Address, parse_address
from spanhouse_server.configuration.loading import Configuration
from spanhouse_server.configuration.sources import TOKEN_VARIABLE
lazy import httpx2

from spanhouse_cli.errors import CommandError, InvalidConfiguration, not_running


@dataclass(frozen=True, slots=True)
class Server:
    """A running Spanhouse server. certificate: the only one to trust, None if the server does not use TLS.

    token: sent with each request. is_owner: whether it is the owner token of a server on this machine.
    """

    address: Address
    certificate: Path | None
    token: str = field(default="", repr=False)
    is_owner: bool = False

    @property
    def url(self) -> str:
        return f"{'https' if self.certificate else 'http'}://{self.address}"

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
        """Return status code and body of a response. HTTP proxies are ignored. Raises CommandError if there is none.

        on_event: gets each line of a successful response when it arrives, which leaves the body empty.
        """
        credentials = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        # The owner token only counts from loopback, also if the server listens on another address of this machine.
        source = ("::1" if ":" in self.address.host else "127.0.0.1") if self.is_owner else None
        try:
            with (
                create_client(self.url, tls=self._trust_certificate, local_address=source) as client,
                client.stream(
                    method,
                    self.url,
                    content=body,
                    headers={**credentials, **(headers or {})},
                    timeout=timeout,
                    extensions={"target": path.encode()},  # in a URL, the name `..` would select another path
                ) as response,
            ):
                if not (on_event and response.status_code == 200):
                    return response.status_code, response.read()
                _report_lines(response, on_event)
                return response.status_code, b""
        except (httpx2.HTTPError, httpx2.InvalidURL) as error:
            raise CommandError(
                f"no Spanhouse answers at {self.url} ({describe_failure(error)}). Start one with `spanhouse up`, or "
                "select another one with --http or --data-dir"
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


def find_server(configuration: Configuration, *, prefers_token: bool = False) -> Server:
    """Return the server at `http` if that is set, otherwise the one that runs on `data_dir`, or the default one.

    The one on `data_dir` gets its owner token, and others the token in the environment.
    prefers_token: whether a token in the environment replaces the owner token.
    """
    if prefers_token and (token := _read_token_variable()):
        return replace(find_server(configuration), token=token, is_owner=False)
    settings = configuration.settings
    local = find_local_server(settings.data_dir)
    if not configuration.overrides("http", "data_dir") or settings.http.port == 0:
        if local:
            return local
        if configuration.origins["data_dir"].source == "flag":
            raise not_running(settings.data_dir, "--http")
    if local and local.is_owner and local.address == settings.http.reachable:
        return local
    return Server(settings.http.reachable, settings.tls_cert, _read_token_variable())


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
    return Server(address.reachable, certificate, _read_token_variable())


def find_local_server(data_dir: Path) -> Server | None:
    """Return the server that runs on a data directory, or that was killed there."""
    content = runtime_file.read(data_dir / "spanhouse.json") or {}
    if not isinstance(content.get("http"), str):
        return None
    address = Address.parse(content["http"]).reachable
    certificate = Path(content["tls_cert"]) if content.get("tls_cert") else None
    try:
        return Server(address, certificate, (data_dir / "owner.token").read_text("ascii").strip(), is_owner=True)
    except OSError, ValueError:
        return Server(address, certificate, _read_token_variable())


def _read_token_variable() -> str:
    token = os.environ.get(TOKEN_VARIABLE, "").strip()
    if not (token.isascii() and token.isprintable()):
        raise InvalidConfiguration(f"{TOKEN_VARIABLE} is not an API token: it contains a line break or other symbols")
    return token
