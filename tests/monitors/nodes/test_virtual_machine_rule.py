"""The built-in rule for virtual machines, on what an agent sends."""

import anyio
import pytest
from spanhouse_agent.command.reports import OpenSeries
from spanhouse_agent.delivery.encoding import encode_points
from spanhouse_agent.scrapers.libvirt import Domain, LibvirtClient
from spanhouse_agent.scrapers.virtual_machines import VirtualMachineScraper
from spanhouse_alerting.rules import builtin_groups

from tests.alerting.evaluation.scenario import Scenario, at
from tests.query.service import fresh_tenant
from tests.support.polling import MAX_SECONDS

pytestmark = pytest.mark.slow

AGENT = {"service.name": "spanhouse-agent", "service.instance.id": "id-1", "host.name": "kvm-1"}
AGENT["deployment.environment.name"] = "staging"
RUNNING, SHUT_DOWN, CRASHED = ({"state.state": state, "state.reason": why} for state, why in ((1, 1), (5, 1), (5, 3)))


def test_crash_between_two_evaluations_fires_for_five_minutes(shared_store, tmp_path, monkeypatch):
    scenario = Scenario(shared_store, fresh_tenant())
    scenario.groups = {"hosts": builtin_groups()["hosts"]}
    (tmp_path / "run/libvirt").mkdir(parents=True)
    (tmp_path / "run/libvirt/libvirt-sock-ro").touch()
    monkeypatch.setattr(LibvirtClient, "read_domains", lambda *_: domains)
    scraper, series = VirtualMachineScraper(tmp_path, MAX_SECONDS), OpenSeries()
    for second, stats in ((0, RUNNING), (5, CRASHED), (10, RUNNING), (15, RUNNING)):
        domains = [Domain("{{ db }}", 1, stats), Domain("backup", -1, SHUT_DOWN)]
        now = at(0) * 10**6 + second * 10**9
        points = series.replace(list(scraper(now)), now)
        shared_store.insert_metrics(scenario.queries.tenant, encode_points(AGENT, points).body)

    def firing(minute):
        anyio.run(scenario.evaluate, minute)
        alerts = scenario.alerts("VirtualMachineFailed")
        return [alert.annotations["summary"] for alert in alerts if alert.state == "firing"]

    assert firing(1) == ["Virtual machine {{ db }} on host kvm-1 stopped unexpectedly (crashed)"]
    assert [alert.labels["environment"] for alert in scenario.alerts("VirtualMachineFailed")] == ["staging"]
    assert firing(5) != []
    assert firing(7) == []
