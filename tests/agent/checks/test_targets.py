"""The rules of `targets`. These tests only compare values, and open no socket."""

from ipaddress import ip_address

import pytest
from spanhouse_agent.checks.targets import Targets


@pytest.mark.parametrize(
    ("entries", "host", "address", "is_allowed"),
    [
        ([], "shop.example", "10.1.2.3", True),
        (["10.0.0.0/8"], "shop.example", "10.1.2.3", True),
        (["10.0.0.0/8"], "shop.example", "::ffff:10.1.2.3", True),
        (["10.0.0.0/8"], "shop.example", "192.168.0.1", False),
        (["10.0.0.0/8", "*.Example"], "a.shop.example.", "192.168.0.1", True),
        (["*.example"], "badexample", "10.1.2.3", False),
        (["*.example"], "10.1.2.3", "10.1.2.3", False),
        (["[2001:db8::1]"], "shop.example", "2001:db8::1", True),
        ([], "shop.example", "169.254.7.7", False),
        ([], "shop.example", "::ffff:169.254.7.7", False),
        ([], "shop.example", "64:ff9b::169.254.7.7", False),
        ([], "shop.example", "fe80::7%1", False),
        ([], "shop.example", "fd00:ec2::7", False),
        ([], "shop.example", "100.100.100.200", False),
        (["0.0.0.0/0"], "shop.example", "168.63.129.16", False),
        (["168.63.129.16"], "shop.example", "168.63.129.16", True),
        (["0.0.0.0/0", "*"], "shop.example", "169.254.7.7", False),
        (["169.254.7.8"], "shop.example", "169.254.7.7", False),
        (["169.254.0.0/16"], "shop.example", "169.254.7.7", True),
        (["fe80::/64"], "shop.example", "fe80::7%1", True),
    ],
)
def test_addresses_are_allowed_by_network_or_name(entries, host, address, is_allowed):
    assert Targets(entries).allows(host, ip_address(address)) == is_allowed


def test_only_the_metadata_address_of_azure_is_allowed_as_a_name_server():
    addresses = "168.63.129.16", "100.100.100.200"
    assert [Targets([]).allows(text, ip_address(text), is_name_server=True) for text in addresses] == [True, False]


def test_name_that_cannot_be_allowed_is_not_resolved():
    assert [Targets(["*.example"]).may_resolve(host) for host in ("a.example", "a.test")] == [True, False]


@pytest.mark.parametrize("entry", ["", "10.0.0.0/33", "10.0.*", "10.0.0", "https://shop.example", "shop:80", "a b"])
def test_invalid_entry_is_rejected(entry):
    with pytest.raises(ValueError, match="is not an address"):
        Targets([entry])
