"""Names of tenants, whose data is stored separately. Each HTTP request names its tenant in a header."""

import re

TENANT_HEADER = "X-Scope-OrgID"
DEFAULT_TENANT = "default"
# Traces and metrics of Spanhouse itself. Other names cannot begin with an underscore.
OWN_TENANT = "_spanhouse"

TENANT_PATTERN = rf"^([A-Za-z0-9][A-Za-z0-9_.-]{{0,63}}|{OWN_TENANT})$"

_NAME = re.compile(TENANT_PATTERN)


def tenant_of(header: str | None) -> str:
    """Return the tenant that a header names, by default `default`. Raises ValueError for invalid names."""
    name = (header or DEFAULT_TENANT).strip()
    if not _NAME.fullmatch(name):
        raise ValueError(
            f"invalid tenant {name!r:.80} in {TENANT_HEADER}: use 1 to 64 letters, digits, '_', '.' and '-', and begin "
            "with a letter or digit"
        )
    return name
