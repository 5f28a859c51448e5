"""Files of alerting for tests."""

import json


def write_files(directory, url, *, rules=(), route=None, interval="1m", **settings):
    """Write an alerting file with the webhooks `team` and `backup` at a URL, and return its path."""
    receivers = [{"name": name, "webhook_configs": [{"url": f"{url}/{name}"}]} for name in ("team", "backup")]
    route = {"receiver": "team", "group_by": ["alertname"], "group_wait": "0s", "group_interval": "1m", **(route or {})}
    files = {
        "rules.yaml": {"groups": [{"name": "shop", "interval": interval, "rules": list(rules)}]},
        "alertmanager.yml": {"route": route, "receivers": receivers},
        "alerting.yaml": {"rule_files": ["rules.yaml"], "config_file": "alertmanager.yml", "builtin_rules": False},
    }
    files["alerting.yaml"] |= settings
    for name, content in files.items():
        # Replaced at once, so that a running server does not read half of a file.
        (directory / "new").write_text(json.dumps(content))
        (directory / "new").replace(directory / name)
    return directory / "alerting.yaml"
