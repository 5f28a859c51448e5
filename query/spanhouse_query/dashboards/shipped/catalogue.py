"""Loading of the shipped dashboards. Each is a YAML file in this directory, in the format of `Dashboard`."""

from collections.abc import Mapping
from functools import cache
from importlib.resources import files

from spanhouse_query.dashboards.model import Dashboard

_IDS = ("services", "hosts", "kubernetes", "checks", "queues", "databases", "language-models", "spanhouse")


@cache
def shipped_dashboards() -> Mapping[str, Dashboard]:
    """Return the dashboards by id, in the order of their list."""
    import yaml  # not needed for the start

    texts = {name: (files(__package__) / f"{name}.yaml").read_text("utf-8") for name in _IDS}
    return {name: Dashboard.model_validate(yaml.safe_load(text)) for name, text in texts.items()}
