"""Checks through Squid and Tinyproxy, whose own answers must not count for the target."""

from contextlib import closing
from email.utils import formatdate
from http.client import HTTPConnection

import pytest

from tests.access.guide import listening
from tests.agent.checks.servers import closed_port
from tests.monitors.checks.definitions import error_type, run
from tests.monitors.checks.sites import website
from tests.support.ports import free_port
from tests.support.programs import require_program

pytestmark = pytest.mark.slow

SQUID = """
http_port 127.0.0.1:{port}
visible_hostname proxy.example
dns_nameservers 127.0.0.1
udp_incoming_address 127.0.0.1
pid_filename none
access_log none
cache_log /dev/null
netdb_filename none
pinger_enable off
shutdown_lifetime 0 seconds
refresh_pattern /pinned 60 100% 60 ignore-reload ignore-no-store
acl denied urlpath_regex ^/denied
acl portal urlpath_regex ^/portal
acl site port {site_port}
deny_info 302:http://127.0.0.1:{site_port}/ portal
http_access deny CONNECT !site
http_access deny denied
http_access deny portal
http_access allow all
"""
TINYPROXY = "Listen 127.0.0.1\nPort {port}\nConnectPort {site_port}\nBasicAuth ann secret\nLogLevel Critical\n"
ANY_STATUS = {"expect": {"status": "200-599"}}


@pytest.fixture(scope="module")
def site():
    with website() as site:
        yield site


@pytest.fixture(scope="module")
def squid(site, tmp_path_factory):
    port, path = free_port(), tmp_path_factory.mktemp("squid") / "squid.conf"
    path.write_text(SQUID.format(port=port, site_port=site.port))
    with listening([require_program("/usr/sbin/squid"), "-N", "-n", f"test{port}", "-f", path], port):
        yield f"http://127.0.0.1:{port}"


@pytest.fixture(scope="module")
def tinyproxy(site, tmp_path_factory):
    port, path = free_port(), tmp_path_factory.mktemp("tinyproxy") / "tinyproxy.conf"
    path.write_text(TINYPROXY.format(port=port, site_port=site.port))
    with listening([require_program("tinyproxy"), "-d", "-c", path], port):
        yield f"http://ann:secret@127.0.0.1:{port}"


@pytest.fixture(params=["squid", "tinyproxy"])
def proxy(request):
    return request.getfixturevalue(request.param)


def visit(proxy, url):
    """Request a page as another user of the proxy, and return its status."""
    with closing(HTTPConnection(proxy.removeprefix("http://"))) as connection:
        connection.request("GET", url)
        response = connection.getresponse()
        response.read()
        return response.status


@pytest.mark.parametrize(
    ("path", "headers", "error"),
    [("/a", {}, "status"), ("/b", {"Cache-Control": "max-stale"}, "status"), ("/pinned", {}, "unsupported")],
)
def test_cache_does_not_hide_an_outage(site, squid, path, headers, error):
    keys = {"http": site.url + path, "proxy": squid, "headers": headers}
    site.pages[path] = 200, [("Date", formatdate(usegmt=True)), ("Cache-Control", "max-age=3600")], "shop"
    assert error_type(keys) is None
    visit(squid, keys["http"])
    site.pages[path] = 503, [], ""
    assert visit(squid, keys["http"]) == 200
    assert error_type(keys) == error


def test_errors_and_caches_of_the_target_count_for_it(site, proxy):
    site.pages["/private"] = 403, [("Via", "1.1 cdn"), ("X-Cache", "HIT from cdn"), ("Cache-Status", "cdn;hit")], ""
    assert error_type({"http": f"{site.url}/private", "proxy": proxy, "expect": {"status": 403}}) is None


def test_virtual_host_is_reached_through_a_tunnel(site, proxy):
    keys = {"proxy": proxy, "headers": {"Host": "shop.example"}}
    assert error_type(keys | {"http": site.url}) is None
    line, headers, _ = site.requests[-1]
    assert (line, headers["host"], headers["proxy-authorization"]) == ("GET /", "shop.example", None)
    with website() as other:
        failure = run(keys | {"http": other.url}).failure
    assert failure.is_unknown
    assert "the header Host needs a tunnel" in failure.message


def test_dead_target_is_down_whatever_status_is_expected(proxy):
    with closed_port() as port:
        assert error_type({"http": f"http://127.0.0.1:{port}", "proxy": proxy} | ANY_STATUS) == "proxy"


@pytest.mark.parametrize("path", ["/denied", "/portal"])
def test_access_rule_is_down(site, squid, path):
    assert error_type({"http": site.url + path, "proxy": squid} | ANY_STATUS) == "proxy"


@pytest.mark.parametrize("credentials", ["", "ann:wrong@"])
def test_missing_or_wrong_password_is_down(site, tinyproxy, credentials):
    failure = run({"http": site.url, "proxy": tinyproxy.replace("ann:secret@", credentials)} | ANY_STATUS).failure
    assert failure.type == "proxy"
    assert failure.message.endswith("it needs a valid user and password")
