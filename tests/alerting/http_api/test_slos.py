import pytest

from tests.alerting.http_api.api import MINUTE, SHOP
from tests.support.spans import MILLISECOND

pytestmark = pytest.mark.slow

SETTINGS = """
analysis: true
slos: [{name: from-file, service: cart, objective: 99}]
"""
SLOS = "/api/v1/slos"


def test_stored_objective_has_a_budget_at_once_and_alerts_until_it_is_deleted(shop):
    body = {"service": SHOP, "objective": 99, "window": "7d", "faster_than": "300ms", "labels": {"team": "a"}}
    preview = shop.post(f"{SLOS}/preview", body)
    shop.request("PUT", f"{SLOS}/a/b", body)
    details = shop.get(f"{SLOS}/a/b")

    assert (details["source"], details["faster_than_ns"], details["labels"]) == ("api", 300_000_000, {"team": "a"})
    assert (details["total"], details["errors"], details["remaining"]) == pytest.approx((100, 20, -19))
    assert (preview["remaining"], preview["points"]) == (details["remaining"], details["points"])
    assert details["step_ns"] == MINUTE * MILLISECOND
    assert sum(point["errors"] for point in details["points"]) == pytest.approx(20)
    assert details["points"][-1]["remaining"] == details["remaining"]
    assert [slo["name"] for slo in shop.get(SLOS, {"service": SHOP})["slos"]] == ["a/b"]
    assert shop.firing_summaries()["ErrorBudgetBurn"].startswith("a/b has used its error budget 20.0 times")
    (group,) = shop.get("/api/v1/alerts/rules", {"search": "a/b"})["groups"]
    assert (group["file"], [rule["title"] for rule in group["rules"][-2:]]) == (
        None,
        ["Fast burn of a/b", "Slow burn of a/b"],
    )
    assert "slo/a/b" in [insight["analysis"] for insight in shop.get("/api/v1/insights")["insights"]]

    shop.request("PUT", f"{SLOS}/a/b", body, params={"replace": False}, status=409)
    shop.request("DELETE", f"{SLOS}/a/b")
    shop.get(f"{SLOS}/a/b", status=404)
    assert "ErrorBudgetBurn" not in shop.firing_summaries()


def test_objective_from_a_file_is_read_only_and_names_its_file(api):
    (slo,) = api.get(SLOS)["slos"]

    assert slo["source"].endswith("alerting.yaml")
    assert api.get(f"{SLOS}/from-file")["points"] == []
    for method, body in (("PUT", {"service": "cart", "objective": 90}), ("DELETE", None)):
        assert slo["source"] in api.request(method, f"{SLOS}/from-file", body, status=409)["detail"]


def test_objective_whose_rules_would_be_too_complex_is_not_stored(api):
    body = {"objective": 99, "total": "total", "errors": "+".join(f"errors{index}" for index in range(51))}

    assert "too complex" in api.request("PUT", f"{SLOS}/large", body, status=400)["detail"]
    assert [slo["name"] for slo in api.get(SLOS)["slos"]] == ["from-file"]
