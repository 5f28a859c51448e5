"""The version of the schema, and the versions of ClickHouse that Spanhouse works with."""

SCHEMA_VERSION = 43
"""The number of the last migration."""
LOG_COMMENT, LOG_COMMENT_PATTERN = f"spanhouse-{SCHEMA_VERSION}-", "^spanhouse-([0-9]+)-"
"""How the setting `log_comment` of statements begins. After an upgrade, tables refuse the inserts of other versions."""

NEWEST_TESTED = (26, 12)
"""The version of chdb-core in pyproject.toml."""


def parse_version(version: str) -> tuple[int, ...]:
    return tuple(map(int, version.split(".")[:2]))


def warning_for_version(version: str) -> str | None:
    """Return a sentence for operators if no test has seen this version."""
    if parse_version(version) <= NEWEST_TESTED:
        return None
    tested = ".".join(map(str, NEWEST_TESTED))
    return (
        f"ClickHouse {version} is newer than {tested}, the newest version that this Spanhouse was tested with. Run "
        "`spanhouse verify`, and look for a newer Spanhouse."
    )
