"""What the manual of the last release shows is still there."""

import json
from pathlib import Path

import pytest

from tests.compatibility.interface import interface

pytestmark = [pytest.mark.slow, pytest.mark.enumerates]


def test_checkout_offers_all_recorded_names():
    recorded, offered = json.loads(Path(__file__).with_name("interface.json").read_text()), interface()

    missing = [
        f"{category}: {name}" for category in offered for name in recorded[category] if name not in offered[category]
    ]

    assert all(recorded.values())
    assert missing == [], "to remove a name on purpose, delete it from interface.json and add an upgrade step"
