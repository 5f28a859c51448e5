"""What an earlier release offered is still there."""

import json
from pathlib import Path

import pytest

from tests.compatibility.interface import interface

pytestmark = [pytest.mark.slow, pytest.mark.enumerates]

RECORDED = sorted(Path(__file__).parent.glob("*.json"))


@pytest.fixture(scope="module")
def offered():
    return interface()


@pytest.mark.parametrize("record", RECORDED, ids=lambda path: path.stem)
def test_interface_of_earlier_commit_is_complete(record, offered):
    earlier = json.loads(record.read_text())
    missing = {kind: sorted(set(names) - set(offered[kind])) for kind, names in earlier.items()}

    assert len(earlier["routes"]) > 100
    assert {kind: names for kind, names in missing.items() if names} == {}
