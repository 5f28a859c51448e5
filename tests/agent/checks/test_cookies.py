import pytest
from spanhouse_agent.checks.cookies import CookieJar


@pytest.mark.parametrize(
    ("host", "domain", "other_host", "is_sent"),
    [
        ("www.shop.co.uk", "shop.co.uk", "id.shop.co.uk", True),
        ("shop.co.uk", "co.uk", "other.co.uk", False),
        ("shop.github.io", "github.io", "other.github.io", False),
        ("github.io", "github.io", "other.github.io", False),
        ("github.io", "github.io", "github.io", True),
        ("www.shop.internal", "shop.internal", "id.shop.internal", True),
    ],
)
def test_cookie_reaches_no_other_site_below_a_public_suffix(host, domain, other_host, is_sent):
    cookies = CookieJar()
    cookies.store(f"session=1; Domain={domain}", host, "/")

    assert bool(cookies.header("https", other_host, "/", "")) == is_sent
