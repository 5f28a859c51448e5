import gzip
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from spanhouse_monitors.status_page import http_api

pytestmark = [pytest.mark.anyio, pytest.mark.slow]

SHOP, BLOG = (f"{name}: {{http: 'https://{name}.example', public: true}}" for name in ("shop", "blog"))


@pytest.fixture
def anyio_backend():
    return "asyncio"


async def test_page_is_rendered_again_only_for_new_states_or_checks(site, monkeypatch):
    clock, render = SimpleNamespace(monotonic=lambda: 0), Mock(wraps=http_api.render_page)
    monkeypatch.setattr(http_api, "time", clock)
    monkeypatch.setattr(http_api, "render_page", render)
    page = http_api.StatusPage(await site.start(f"{{{SHOP}, {BLOG}}}"), lambda: site.now)

    async def visit(encoding=""):
        admission = SimpleNamespace(origin=SimpleNamespace(headers={"Accept-Encoding": encoding}))
        with site.agreement.queries(site.tenant).context(site.now) as context:
            response = await page.show_status_page(replace(context, admission=admission), http_api.StatusParameters())
        return response.body

    assert b"blog" in await visit()
    assert gzip.decompress(await visit("gzip")) == await visit()
    assert render.call_count == 1

    page.agreement = await site.start(f"{{{SHOP}}}")
    assert b"blog" not in await visit()

    site.report("eu", {0: "up"})
    await site.step(20)
    assert b"All systems are up" not in await visit()
    clock.monotonic = lambda: 5
    assert b"All systems are up" in await visit()
    assert render.call_count == 3
