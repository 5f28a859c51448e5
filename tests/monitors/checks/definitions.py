import pytest
from spanhouse_monitors.checks.checks_file import ChecksFile
from spanhouse_runtime.config_file import InvalidFile, parse_document


def parse(text):
    return parse_document(text, ChecksFile, "checks.yaml")


def define(keys, defaults=""):
    return parse(f"defaults: {{{defaults}}}\nchecks:\n  shop: {{{keys}}}").define_checks()["shop"]


def error_of(text):
    with pytest.raises(InvalidFile) as raised:
        parse(text)
    return str(raised.value)
