from ipaddress import ip_network

import pytest
from spanhouse_access.authentication import cookie_name
from spanhouse_access.config import AccessConfig

from tests.access.installation import origin

CONFIG = AccessConfig(trusted_proxies=(ip_network("10.0.0.0/24"),), public_url="https://traces.example.org")


@pytest.mark.parametrize(
    ("peer", "forwarded", "address"),
    [
        ("192.0.2.1", "192.0.2.9", "192.0.2.1"),
        ("10.0.0.1", "192.0.2.9, 192.0.2.8, 10.0.0.2", "192.0.2.8"),
        ("::ffff:10.0.0.1", "192.0.2.8:4711", "192.0.2.8"),
        ("10.0.0.1", "[2001:db8::1]:4711", "2001:db8::1"),
        ("10.0.0.1", "192.0.2.9, unknown", "10.0.0.1"),
    ],
)
def test_client_is_the_last_address_that_is_no_trusted_proxy(peer, forwarded, address):
    assert origin(CONFIG, {"x-forwarded-for": forwarded}, peer).address == address


@pytest.mark.parametrize(
    ("headers", "is_foreign"),
    [
        ({}, False),
        ({"sec-fetch-site": "same-origin", "origin": "https://behind.example.org"}, False),
        ({"sec-fetch-site": "same-site"}, True),
        ({"origin": "http://localhost:8080"}, False),
        ({"origin": "http://localhost:3000"}, True),
        ({"origin": "https://traces.example.org"}, False),
        ({"origin": "http://traces.example.org"}, True),
        ({"origin": "null"}, True),
    ],
)
def test_page_of_another_origin_is_foreign(headers, is_foreign):
    assert origin(CONFIG, headers).is_from_foreign_page == is_foreign


@pytest.mark.parametrize(
    ("headers", "is_local"),
    [
        ({}, True),
        ({"sec-fetch-site": "same-origin", "origin": "http://localhost:8080"}, True),
        ({"sec-fetch-site": "same-origin", "origin": "http://[::1]:3000"}, True),
        ({"sec-fetch-site": "same-origin", "origin": "https://behind.example.org"}, False),
        ({"origin": "https://traces.example.org"}, False),
        ({"via": "1.1 grafana"}, True),  # a data source, which its users may use with all its rights
    ],
)
def test_request_with_a_sign_of_a_proxy_is_not_local(headers, is_local):
    assert (origin(CONFIG, headers).why_not_local is None) == is_local


@pytest.mark.parametrize(
    ("headers", "peer", "name"),
    [
        ({}, "127.0.0.1", "spanhouse_session_8080"),
        ({"host": "[::1]"}, "::1", "spanhouse_session"),
        ({"x-forwarded-proto": "https"}, "192.0.2.1", "spanhouse_session_8080"),
        ({"x-forwarded-proto": "https", "x-forwarded-host": "a:8443"}, "10.0.0.1", "__Host-spanhouse_session_8443"),
        ({"host": "traces.example.org"}, "192.0.2.1", "__Host-spanhouse_session"),
    ],
)
def test_cookie_name_follows_the_port_and_scheme_of_the_browser(headers, peer, name):
    assert cookie_name(origin(CONFIG, headers, peer)) == name


def test_cookie_below_a_path_prefix_has_a_name_that_allows_this_path():
    config = AccessConfig(public_url="https://example.org/ops/a")

    assert cookie_name(origin(config, {"host": "example.org"}, "192.0.2.1")) == "__Secure-spanhouse_session_ops_a"
