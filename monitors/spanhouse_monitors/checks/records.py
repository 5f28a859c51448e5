"""The DNS records that a check can expect."""

import re
from ipaddress import IPv4Address, IPv6Address
from typing import Literal

type RecordType = Literal["A", "AAAA", "CAA", "CNAME", "MX", "NS", "PTR", "SOA", "SRV", "TXT"]

_NAME = r"[^\s;\"()]+"
# A pattern and an example for each type but TXT, which can be any text.
_FORMATS = {
    "A": (".+", "192.0.2.1"),
    "AAAA": (".+", "2001:db8::1"),
    "CAA": (r"\d+ +\w+ +(\".*\"|[^\s;]+)", '0 issue "ca.example"'),
    "CNAME": (_NAME, "www.example"),
    "MX": (rf"\d+ +{_NAME}", "10 mail.example"),
    "NS": (_NAME, "ns1.example"),
    "PTR": (_NAME, "host.example"),
    "SOA": (rf"{_NAME} +{_NAME}( +\d+){{5}}", "ns1.example admin.example 1 7200 900 1209600 300"),
    "SRV": (rf"(\d+ +){{3}}{_NAME}", "0 5 5060 sip.example"),
}
_ADDRESSES = {"A": IPv4Address, "AAAA": IPv6Address}


def describe_invalid_record(record_type: str, text: str) -> str:
    """Return what is wrong with the form of an expected record, or nothing.

    Stored checks must keep passing this, so agents report the finer errors, such as a number that is too large.
    """
    if record_type not in _FORMATS:
        return ""
    pattern, example = _FORMATS[record_type]
    problem = f"expected one record of the type {record_type}, such as `{example}`; `record` sets the type"
    try:
        _ADDRESSES.get(record_type, str)(text)
    except ValueError:
        return problem
    return "" if re.fullmatch(pattern, text) else problem
