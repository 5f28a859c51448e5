"""HTTP requests of commands to a running Spanhouse."""

from __future__ import annotations

import http.client
import ssl
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from spanhouse_server import runtime_file
from spanhouse_server.configuration.address import Address
from spanhouse_server.configuration.loading import Configuration

from spanhouse_cli.errors import CommandError, not_running


@dataclass(frozen=True, slots=True)
class Server:
    """A running Spanhouse server. certificate: the only one to trust, None if the server does not use TLS."""

    address: Address
    certificate: Path | None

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
    ) -> tuple[int, bytes]:
        """Return status code and body of a response. HTTP proxies are ignored. Raises CommandError if there is none."""
        connection = self._connect(timeout)
        try:
            connection.request(method, path, body, dict(headers or {}))
            response = connection.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException) as error:
            reason = "the response is not HTTP"
            if isinstance(error, OSError):
                reason = error.strerror or str(error) or type(error).__name__
            raise CommandError(
                f"no Spanhouse answers at {self.url} ({reason}). Start one with `spanhouse up`, or select another one "
                "with --http or --data-dir"
            ) from error
        finally:
            connection.close()

    def _connect(self, timeout: float) -> http.client.HTTPConnection:
        host, port = self.address.host, self.address.port
        if self.certificate is None:
            return http.client.HTTPConnection(host, port, timeout=timeout)
        try:
            context = ssl.create_default_context(cafile=self.certificate)
        except OSError as error:
            raise CommandError(f"cannot read {self.certificate} (tls_cert): {error.strerror or error}") from error
        context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
        context.check_hostname = False  # the address may not be in the certificate, which is trusted itself
        return http.client.HTTPSConnection(host, port, timeout=timeout, context=context)


def find_server(configuration: Configuration) -> Server:
    """Return the server at `http` if that is set, otherwise the one that runs on `data_dir`, or the default one."""
    settings = configuration.settings
    if not configuration.overrides("http", "data_dir") or settings.http.port == 0:
        content = runtime_file.read(settings.data_dir / "spanhouse.json") or {}
        if isinstance(content.get("http"), str):
            certificate = content.get("tls_cert")
            return Server(Address.parse(content["http"]).reachable, Path(certificate) if certificate else None)
        if configuration.origins["data_dir"].source == "flag":
            raise not_running(settings.data_dir, "--http")
    return Server(settings.http.reachable, settings.tls_cert)
