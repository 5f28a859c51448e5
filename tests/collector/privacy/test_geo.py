"""The action `geo`, and its file. test_equality.py compares both implementations on random requests."""

import gzip

import pytest
from spanhouse_collector.privacy.alerts import censor_alert
from spanhouse_collector.privacy.geo import GeoFile
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.signals import LOGS, METRICS, TRACES
from spanhouse_runtime.config_file import InvalidFile

from tests.collector.privacy.otlp_values import (
    decode,
    decode_attributes,
    encode_attributes,
    rewrite,
    rewrite_attributes,
)
from tests.support.geo import NETWORKS, write_mmdb
from tests.support.logs import logs_request, record
from tests.support.metrics import metrics_request
from tests.support.spans import request, span

COUNTRY, REGION = "geo.country.iso_code", "geo.region.iso_code"
BAVARIA = {COUNTRY: "DE", REGION: "DE-BY"}
TOKYO = {COUNTRY: "JP", REGION: "JP-13"}
BRAZIL = {COUNTRY: "BR"}


@pytest.fixture
def create_policy(tmp_path):
    def create(rules="- geo: [client.address, proxy]", networks=NETWORKS, **options):
        (tmp_path / "privacy.yaml").write_text(rules)
        geo_file = GeoFile(write_mmdb(tmp_path / "geo.mmdb", networks))
        return PrivacyPolicy(tmp_path / "privacy.yaml", geo_file=geo_file, **options)

    return create


def apply(policy, attributes):
    return rewrite_attributes(policy.configured_rewriter("shop"), attributes)


def locate(policy, address="192.0.2.1"):
    return apply(policy, {"client.address": address})


def test_forms_of_addresses_are_located(create_policy):
    policy = create_policy()
    for address in ("192.0.2.1", "192.0.2.1:443", "::ffff:192.0.2.1", "192.0.2.0/24", "ipv4:192.0.2.1:5", "/192.0.2.1"):
        assert locate(policy, address) == BAVARIA, address
    assert locate(policy, "0000:0000:0000:0000:0000:ffff:192.0.2.1") == BAVARIA
    for address in ("2001:DB8::1", "[2001:db8::1]:443", "2001:db8:1::/48", 'for="[2001:db8::1]";proto=https'):
        assert locate(policy, address) == TOKYO, address


def test_first_known_address_of_a_list_counts(create_policy):
    policy = create_policy()
    addresses = ["unknown", "10.0.0.1", "198.51.100.1", "192.0.2.1"]
    for value in (addresses, ", ".join(addresses), [",".join(addresses)]):
        assert locate(policy, value) == BRAZIL, value


def test_unknown_values_are_removed(create_policy, caplog):
    policy = create_policy()
    for value in ("10.0.0.1", "::1", "192.0.2.999", "192.0.2.1.example", "", "ä" * 999, 7, True, b"a", {"a": 1}, None):
        assert locate(policy, value) == {}, value
    assert caplog.messages == []


def test_order_of_names_decides_between_addresses(create_policy):
    policy = create_policy()
    assert apply(policy, {"proxy": "192.0.2.1", "client": {"address": "198.51.100.1"}}) == {"client": {}} | BRAZIL
    assert apply(policy, {"client.address": "198.51.100.1", "proxy": "192.0.2.1"}) == BRAZIL
    assert apply(policy, {"client.address": "10.0.0.1", "proxy": "192.0.2.1"}) == BAVARIA


def test_location_of_the_sender_stays(create_policy):
    assert apply(create_policy(), {"client.address": "192.0.2.1", COUNTRY: "FR"}) == {COUNTRY: "FR"}


def test_rules_apply_to_the_new_attributes(create_policy):
    assert locate(create_policy(f"- geo: client.address\n- drop: {REGION}")) == {COUNTRY: "DE"}


@pytest.mark.slow
def test_rule_comes_before_the_preset(create_policy):
    assert locate(create_policy("- geo: client.*", is_strict=True)) == BAVARIA


def test_each_span_and_event_has_its_own_location(create_policy):
    first = span(attributes={"proxy": "192.0.2.1"})
    first.events.add(attributes=encode_attributes({"client.address": "198.51.100.1"}))
    first.status.message = "proxy=203.0.113.1"
    result = rewrite(create_policy().configured_rewriter("shop"), TRACES, request({"web": [first, span()]}))
    first, second = result.resource_spans[0].scope_spans[0].spans
    assert [decode_attributes(item.attributes) for item in (first, *first.events, second)] == [BAVARIA, BRAZIL, {}]
    assert first.status.message == "proxy=***"


@pytest.mark.parametrize(
    ("body", "attributes", "expected"),
    [
        ("login from 192.0.2.1", {"proxy": "192.0.2.1"}, "login from ***"),
        ('{"client": {"address": "192.0.2.1"}}', {}, '{"client":{}}'),
        ('{"msg": "from 192.0.2.1", "proxy": "192.0.2.1"}', {}, '{"msg":"from ***"}'),
        ('{"proxy": ["192.0.2.1"]}', {}, "{}"),
        ("client_address=192.0.2.1:443 status=200", {}, "status=200"),
        ("login from 192.0.2.1", {"proxy": "192.0.2.1:443"}, "login from ***"),
        ("from 2001:db8::1 via 10.0.0.1", {"proxy": "192.0.2.1, [2001:db8::1]:443, 10.0.0.1"}, "from *** via ***"),
        ("login from 192.0.2.1", {"proxy": ["10.0.0.1", "192.0.2.1:443"]}, "login from ***"),
        ('{"msg": "from 192.0.2.1", "proxy": "192.0.2.1:443"}', {}, '{"msg":"from ***"}'),
        ('{"msg": "from 192.0.2.1", "proxy": ["192.0.2.1"]}', {}, '{"msg":"from ***"}'),
        ('proxy=192.0.2.1:443 msg="from 192.0.2.1"', {}, 'msg="from ***"'),
    ],
)
def test_log_record_gets_the_location(create_policy, body, attributes, expected):
    logs = logs_request({"web": [record(body, attributes=attributes)]})
    result = rewrite(create_policy().configured_rewriter("shop"), LOGS, logs)
    (stored,) = result.resource_logs[0].scope_logs[0].log_records
    assert (decode(stored.body), decode_attributes(stored.attributes)) == (expected, BAVARIA)


@pytest.mark.parametrize("action", ["drop", "mask"])
def test_message_loses_the_items_of_a_hidden_list(create_policy, action):
    records = [record("for ann-b", attributes={"to": ["ann-b"]}), record('{"msg": "for ann-b", "to": ["ann-b"]}')]
    rewriter = create_policy(f"- {action}: to").configured_rewriter("shop")
    assert b"ann-b" not in rewrite(rewriter, LOGS, logs_request({"web": records})).SerializeToString()


def test_points_of_a_region_are_added(create_policy):
    addresses = ("192.0.2.1", "192.0.2.2", "198.51.100.1")
    points = [{"as_int": 2, "attributes": encode_attributes({"proxy": address})} for address in addresses]
    metrics = metrics_request({"web": [{"name": "visits", "sum": {"data_points": points}}]})
    result = rewrite(create_policy().configured_rewriter("shop"), METRICS, metrics)
    points = result.resource_metrics[0].scope_metrics[0].metrics[0].sum.data_points
    assert [(decode_attributes(point.attributes), point.as_int) for point in points] == [(BAVARIA, 4), (BRAZIL, 2)]


def test_received_alert_loses_its_address(create_policy):
    labels, annotations, _ = censor_alert(create_policy(), "shop", {"proxy": "192.0.2.1"}, {"a": "by 192.0.2.1"}, "")
    assert (list(labels), annotations) == (["privacy_id"], {"a": "by ***"})


@pytest.mark.parametrize(
    ("layout", "expected"),
    [
        ({"country": {"iso_code": "DE"}, "subdivisions": [{"iso_code": "BY"}, {"iso_code": "M"}]}, BAVARIA),
        ({"registered_country": {"iso_code": "DE"}}, {}),
        ({"country": {"iso_code": "BR"}, "subdivisions": [{"names": {"en": "Bahia"}}]}, BRAZIL),
        ({"country": {"iso_code": "ZZ"}}, {}),
        ({"country": "Brazil", "country_code": "BR"}, BRAZIL),
        ({"country": "DE", "region": "Bavaria", "region_code": "BY"}, BAVARIA),
        ("text", {}),
    ],
    ids=["MaxMind", "MaxMind anycast", "DB-IP Lite", "DB-IP reserved", "IPinfo Lite", "IPinfo", "no map"],
)
def test_layouts_of_vendors_are_read(create_policy, layout, expected):
    assert locate(create_policy(networks=NETWORKS | {"192.0.2.0/24": layout})) == expected


def test_replaced_file_changes_known_addresses(create_policy, tmp_path):
    policy = create_policy()
    assert locate(policy) == BAVARIA
    write_mmdb(tmp_path / "geo.mmdb", {"192.0.2.0/24": {"country": "BR"}})
    policy.geo_file.refresh()
    assert locate(policy) == BRAZIL


@pytest.mark.parametrize(
    "damage",
    [lambda data: b"", lambda data: data[:-9], lambda data: data[999:], gzip.compress],
    ids=["empty", "end", "start", "archive"],
)
def test_previous_content_stays_after_damage(create_policy, tmp_path, caplog, damage):
    policy, path = create_policy(), tmp_path / "geo.mmdb"
    path.write_bytes(damage(path.read_bytes()))
    assert not policy.geo_file.reload()
    assert locate(policy) == BAVARIA
    assert f"{path} is damaged or is not an MMDB file" in caplog.text


@pytest.mark.parametrize("damaged_record", [b"\x00\xff", b"\x42\xff\xff"], ids=["type", "text"])
def test_damaged_record_is_logged_once_without_the_address(create_policy, caplog, tmp_path, damaged_record):
    policy = create_policy(networks=NETWORKS | {"203.0.113.0/24": damaged_record})
    assert [locate(policy, address) for address in ("203.0.113.1", "203.0.113.2", "192.0.2.1")] == [{}, {}, BAVARIA]
    assert caplog.messages == [
        f"privacy_geo_file: {tmp_path}/geo.mmdb is damaged; some addresses are removed without a country"
    ]


def test_missing_file_and_file_without_countries_are_refused(tmp_path):
    with pytest.raises(InvalidFile, match=r"cannot read .*missing\.mmdb: No such file"):
        GeoFile(tmp_path / "missing.mmdb")
    with pytest.raises(InvalidFile, match="has no country codes"):
        GeoFile(write_mmdb(tmp_path / "asn.mmdb", {"192.0.2.0/24": {"autonomous_system_number": 64496}}))
