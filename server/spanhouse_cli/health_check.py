"""The health check of the image: `python -m spanhouse_cli.health_check` exits with 0 if the server is ready.

It runs every few seconds, so it imports little. `spanhouse status` needs five times as much CPU time.
"""

import os
import socket
import sys
from pathlib import Path

from spanhouse_server import runtime_file
from spanhouse_server.configuration.address import Address

_TIMEOUT_SECONDS = 30.0


def main() -> None:
    address, is_tls = _find_server()
    try:
        status_line = _request_readiness(address.reachable, is_tls=is_tls)
    except OSError as error:
        sys.exit(f"no Spanhouse answers at {address.reachable}: {error}")
    if not status_line.startswith("HTTP/1.1 200"):
        sys.exit(f"Spanhouse at {address.reachable} is not ready: {status_line}")


def _find_server() -> tuple[Address, bool]:
    """Return the address of the server, and whether it uses TLS. A query service has no data directory."""
    data_dir = os.environ.get("SPANHOUSE_DATA_DIR")
    if data_dir and (running := runtime_file.read(Path(data_dir, "spanhouse.json"))):
        return Address.parse(running["http"]), "tls_cert" in running
    if (address := os.environ.get("SPANHOUSE_HTTP")) and not os.environ.get("SPANHOUSE_CONFIG"):
        return Address.parse(address), bool(os.environ.get("SPANHOUSE_TLS_CERT"))
    from spanhouse_server.configuration.loading import load

    from spanhouse_cli.server_url import option_variables

    settings = load({}, environment=option_variables()).settings
    return settings.http, settings.tls_cert is not None


def _request_readiness(address: Address, *, is_tls: bool) -> str:
    """Return the status line of the response."""
    connection = socket.create_connection((address.host, address.port), _TIMEOUT_SECONDS)
    if is_tls:
        import ssl

        # As for the probes of Kubernetes, any certificate is accepted. The request contains no secret.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
        connection = context.wrap_socket(connection)
    with connection, connection.makefile(encoding="latin-1") as response:
        connection.sendall(f"GET /readyz HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n".encode())
        return response.readline().strip()


if __name__ == "__main__":
    main()
