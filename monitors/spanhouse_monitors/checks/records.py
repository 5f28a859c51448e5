"""The DNS records that a check can expect."""

from __future__ import annotations

import re
from ipaddress import IPv4Address, IPv6Address
from typing import Literal, TypeAlias

RecordType: TypeAlias = Literal["A", "AAAA", "CAA", "CNAME", "MX", "NS", "PTR", "SOA", "SRV", "TXT"]

_LABEL = r"(?:[^\s;\"().\\]|\\\D|\\[0-2]\d\d){1,63}"
_NAME = rf"(?:\.|(?!\S{{255}}){_LABEL}(?:\.{_LABEL})*\.?)"
# A pattern and an example for each type but TXT, which can be any text.
_FORMATS = {
    "A": (".+", "192.0.2.1"),
    "AAAA": (".+", "2001:db8::1"),
    "CAA": (r"\d+ +[A-Za-z0-9]+ +(\"([^\"\\]|\\.)*\"|[^\s;\"]+)", '0 issue "ca.example"'),
    "CNAME": (_NAME, "www.example"),
    "MX": (rf"\d+ +{_NAME}", "10 mail.example"),
    "NS": (_NAME, "ns1.example"),
    "PTR": (_NAME, "host.example"),
    "SOA": (rf"{_NAME} +{_NAME}( +\d+){{5}}", "ns1.example admin.example 1 7200 900 1209600 300"),
    "SRV": (rf"(\d+ +){{3}}{_NAME}", "0 5 5060 sip.example"),
}
_ADDRESSES = {"A": IPv4Address, "AAAA": IPv6Address}
# Which fields of a record are numbers, and how many bits they have.
_NUMBERS = {"CAA": (slice(1), 8), "MX": (slice(1), 16), "SOA": (slice(2, None), 32), "SRV": (slice(3), 16)}


def describe_invalid_record(record_type: str, text: str) -> str:
    """Return what is wrong with an expected record, or nothing."""
    if record_type not in _FORMATS:
        return ""
    pattern, example = _FORMATS[record_type]
    problem = f"expected one record of the type {record_type}, such as `{example}`; `record` sets the type"
    try:
        _ADDRESSES.get(record_type, str)(text)
    except ValueError:
        return problem
    if not re.fullmatch(pattern, text):
        return problem
    if record_type in _NUMBERS:
        fields, bits = _NUMBERS[record_type]
        if any(float(number) >= 2**bits for number in text.split()[fields]):
            return f"the numbers of {record_type} records can be at most {2**bits - 1}"
    return ""
