from types import SimpleNamespace

import pytest
from spanhouse_alerting.configuration.tenants import Configuration
from spanhouse_alerting.records.matchers import parse_matchers
from spanhouse_alerting.records.silence import Silence
from spanhouse_monitors.agreement.maintenance import Maintenance
from spanhouse_monitors.status_page.http_api import StatusPage, StatusParameters

from tests.monitors.agreement.checked_site import at

pytestmark = [pytest.mark.anyio, pytest.mark.slow]


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.mark.parametrize(
    ("matchers", "start", "downtime", "uptime"),
    [
        ("service=shop", 20, [0, 0, 1], "33.33%"),
        ("service=shop", 40, [0.5, 1, 1], "16.66%"),
        ("service=blog", 20, [0.5, 1, 1], "16.66%"),
    ],
)
async def test_downtime_does_not_count_in_a_silence_that_began_before_it(site, matchers, start, downtime, uptime):
    silence = Silence(id="a", matchers=tuple(parse_matchers(matchers)), starts_at=at(start), ends_at=at(120))
    agreement = await site.start("{shop: {http: 'https://shop.example', service: shop, public: true}}")
    alerting = SimpleNamespace(config=Configuration(None).of, state=lambda tenant: {Silence: {"a": silence}})
    agreement.maintenance = Maintenance(alerting)
    site.report("eu", {0: "up"} | dict.fromkeys(range(30, 200, 30), "down"))
    for seconds in (80, 140, 200):
        await site.step(seconds)
    assert [share for _, share in await site.recorded("check.state", "down")] == downtime
    assert (await site.state(200)).state == "down"
    with agreement.queries(site.tenant).context(site.now) as context:
        page = await StatusPage(agreement, lambda: site.now).show_status_page(context, StatusParameters())
    assert f"{uptime} uptime" in page.body.decode()
    assert f': {uptime}"></span></div>' in page.body.decode()  # the bar of today
