import pytest

from tests.support.clock import NOW, using_clock
from tests.support.spans import SECOND, SERVER, key_values, request, span

pytestmark = pytest.mark.slow


def send(service, tenant, name, team):
    export = request({name: [span(kind=SERVER, start=NOW - 60 * SECOND)]})
    export.resource_spans[0].resource.attributes.extend(key_values({"team": team}))
    service.feed([export], tenant=tenant)


def read_teams(service, tenant, *, is_refresh):
    headers = {"X-Scope-OrgID": tenant, "X-Spanhouse-Refresh": str(int(is_refresh))}
    rows = service.client.get("/api/v1/services?compare=true", headers=headers).json()["services"]
    return {row["service"]: row["team"] for row in rows}


def test_only_refreshes_reuse_the_teams_of_the_same_minute(service, tenant):
    send(service, tenant, "cart", "shop")
    assert read_teams(service, tenant, is_refresh=False) == {"cart": "shop"}

    send(service, tenant, "billing", "payments")
    assert read_teams(service, tenant, is_refresh=True)["billing"] is None
    assert read_teams(service, tenant, is_refresh=False)["billing"] == "payments"
    assert read_teams(service, tenant, is_refresh=True)["billing"] == "payments"

    send(service, tenant, "mail", "platform")
    with using_clock(lambda: NOW + 60 * SECOND):
        assert read_teams(service, tenant, is_refresh=True)["mail"] == "platform"
