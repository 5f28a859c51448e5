"""The built-in rules for hosts, on what the Collector and the SDKs send."""

import pytest
from spanhouse_alerting.rules import builtin_groups

from tests.alerting.evaluation.scenario import Scenario, at
from tests.query.service import fresh_tenant
from tests.support.metrics import counter, gauge, metrics_request, number

pytestmark = [pytest.mark.slow, pytest.mark.anyio]

DAY = 1440


@pytest.fixture
def anyio_backend():
    return "asyncio"


class Hosts(Scenario):
    has_long_names = False

    def send(self, host, name, states, minutes=range(7), environment="", **attributes):
        prefix = f"system.{name.partition('.')[0]}." if self.has_long_names else ""
        attributes = {prefix + key: text for key, text in attributes.items()}
        points = [
            number(value, {f"{prefix}state": state, **attributes}, at=at(minute) * 10**6)
            for state, value in states.items()
            for minute in minutes
        ]
        metric = counter(f"system.{name}", *points, unit="{inodes}" if "inodes" in name else "By", monotonic=False)
        if name.endswith("utilization"):
            metric = gauge(f"system.{name}", *points, unit="1")
        resource = {"host.name": host} | ({"deployment.environment.name": environment} if environment else {})
        request = metrics_request({"": [metric]}, resource=resource)
        self.queries.store.insert_metrics(self.queries.tenant, request.SerializeToString())

    def summaries(self, name):
        assert [rule.error for rule in self.rules("hosts").values() if rule.error] == []
        return sorted(alert.annotations["summary"] for alert in self.alerts(name) if alert.state == "firing")


@pytest.fixture(params=["short names", "long names"])
def hosts(shared_store, request):
    hosts = Hosts(shared_store, fresh_tenant())
    hosts.groups, hosts.has_long_names = {"hosts": builtin_groups()["hosts"]}, request.param == "long names"
    return hosts


async def test_memory_of_each_system_is_judged_by_its_own_states(hosts):
    hosts.send("windows", "memory.usage", {"used": 15, "free": 1})
    hosts.send("bsd", "memory.usage", {"used": 92, "free": 4, "inactive": 4})
    hosts.send("mac", "memory.usage", {"used": 60, "free": 1, "inactive": 39})
    hosts.send("go", "memory.usage", {"used": 60, "available": 40})
    hosts.send("python", "memory.usage", {"used": 60, "free": 1})
    hosts.send("python", "memory.utilization", {"used": 0.6, "free": 0.01})
    await hosts.evaluate(0, 6)

    assert hosts.summaries("HostMemoryHigh") == [
        "Host bsd uses 92% of its memory",
        "Host windows uses 93.75% of its memory",
    ]


async def test_alert_has_the_environment_of_its_host(hosts):
    for host, environment in {"a": "staging", "b": ""}.items():
        hosts.send(host, "memory.usage", {"used": 15, "free": 1}, environment=environment)
        hosts.send(host, "filesystem.usage", {"used": 95, "free": 5}, environment=environment, mountpoint="/")
    await hosts.evaluate(0, 6)

    for name in ("HostMemoryHigh", "HostDiskSpaceLow"):
        labels = [alert.labels for alert in hosts.alerts(name)]
        assert {own["instance"]: own.get("environment") for own in labels} == {"a": "staging", "b": None}
        assert all("spanhouse_environment" not in own for own in labels)


async def test_shared_memory_does_not_hide_a_full_host(hosts):
    def send(host, **states):
        hosts.send(host, "memory.usage", {state: size * 2**30 for state, size in states.items()})

    for host in ("guessed", "share", "limit", "available", "large"):
        send(host, used=62, free=0.5, buffered=0.1, cached=17.6)
    hosts.send("share", "memory.utilization", {"used": 0.96, "cached": 0.27})
    for host, name, size in (("limit", "memory.limit", 65), ("large", "memory.limit", 80)):
        hosts.send(host, name, {"": size * 2**30})
    hosts.send("available", "linux.memory.available", {"": 2 * 2**30})
    for total in (0.92, 3.6, 7.6, 13.7, 15.5, 23.4, 62.7, 94):
        for share in (0.3, 0.5, 0.65, 0.7, 0.8, 0.88):
            send(f"{share} of {total}", used=total * share, free=total / 100, buffered=0, cached=total * (0.99 - share))
    await hosts.evaluate(0, 6)

    assert hosts.summaries("HostMemoryHigh") == [
        "Host available uses 96.88% of its memory",
        "Host guessed uses 96.88% of its memory",
        "Host limit uses 95.38% of its memory",
        "Host share uses 96% of its memory",
    ]


async def test_alerts_name_the_only_host_and_continue_when_a_second_appears(hosts):
    for name in ("filesystem.usage", "filesystem.inodes.usage"):
        hosts.send("mail", name, {"used": 93, "free": 7}, mountpoint="/var", mode="rw")
        hosts.send("mail", name, {"used": 9, "free": 0}, mountpoint="/cd", mode="ro")
        hosts.send("mail", name, {"used": 9, "free": 0}, mountpoint="/dev", mode="rw", type="devfs")
        hosts.send("mail", name, {"used": 0, "free": 0}, mountpoint="/pool", mode="rw")
    await hosts.evaluate(0, 1)
    hosts.send("web", "filesystem.usage", {"used": 1, "free": 9}, mountpoint="/var", mode="rw")
    await hosts.evaluate(4)

    assert hosts.summaries("HostDiskSpaceLow") == ["Only 7% of /var is free on host mail"]
    assert hosts.summaries("HostInodesLow") == ["Only 7% of the inodes of /var are free on host mail"]
    assert hosts.episodes("HostDiskSpaceLow") == [(0, 1, None)]


async def test_read_only_alert_lasts_until_the_file_system_is_writable(hosts):
    def send(mountpoint, mode, minutes):
        hosts.send("db", "filesystem.usage", {"used": 5, "free": 5}, minutes, mountpoint=mountpoint, mode=mode)

    send("/data", "rw", [10 - DAY, 50])
    send("/data", "ro", range(50))
    for mountpoint, mode in (("/image", "ro"), ("/nix", "ro"), ("/nix", "rw")):
        send(mountpoint, mode, range(51))
    await hosts.evaluate(0, 1, 49)
    assert hosts.summaries("HostFileSystemReadOnly") == ["/data has become read-only on host db"]
    await hosts.evaluate(50)
    assert hosts.episodes("HostFileSystemReadOnly") == [(0, 1, 50)]
