import json

import pytest
from spanhouse_monitors.checks.checks_file import ChecksFile
from spanhouse_runtime.config_file import InvalidFile, parse_document

from tests.agent.checks.servers import attempt


def parse(text):
    return parse_document(text, ChecksFile, "checks.yaml")


def define(keys, defaults=""):
    return parse(f"defaults: {{{defaults}}}\nchecks:\n  shop: {{{keys}}}").define_checks()["shop"]


def error_of(text):
    with pytest.raises(InvalidFile) as raised:
        parse(text)
    return str(raised.value)


def run(keys, **options):
    """Run a check of a file once, as an agent gets it. keys: a dictionary."""
    document = define(json.dumps({"interval": "10m", "timeout": "2m"} | keys)[1:-1]).for_agent()
    return attempt(**json.loads(json.dumps(document)), **options)


def error_type(keys, **options):
    failure = run(keys, **options).failure
    return failure and failure.type
