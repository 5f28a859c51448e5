"""Warnings about server addresses that other machines can reach without access control or encryption."""

from collections.abc import Iterator, Mapping

from spanhouse_server.configuration.address import Addresses
from spanhouse_server.configuration.settings import Settings


def exposure_warnings(settings: Settings, addresses: Mapping[str, str]) -> Iterator[str]:
    """Yield a warning for each address, given by its option, that is open to others without protection."""
    for option, text in addresses.items():
        risks = list(_risks(settings, option))
        for address in Addresses.parse(text):
            if risks and not address.is_loopback:
                yield f"{option} listens on {address}, which other machines can reach: {'; '.join(risks)}"


def _risks(settings: Settings, option: str) -> Iterator[str]:
    is_query_address = option in ("http", "jaeger_grpc")
    if settings.tls_client_ca is None and is_query_address and settings.access == "open":
        yield (
            "everybody can read the telemetry of all tenants (set `access: required`, use a reverse proxy "
            "with authentication, or set tls_client_ca)"
        )
    if settings.tls_client_ca is None and not is_query_address and not settings.senders_need_credentials:
        yield "everybody can send data for all tenants (set `sender_access: required`, or keys_file for API keys)"
    networks = settings.trusted_proxies if settings.proxy_user_header and is_query_address else ()
    if any(network.prefixlen == 0 for network in networks):
        yield "everybody can act as any user through proxy_user_header (list only the proxies in trusted_proxies)"
    if settings.tls_cert is None:
        yield "the connection is not encrypted (set tls_cert)"
