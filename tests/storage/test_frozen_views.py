"""No new migration changes the materialized views that convert received data to rows."""

import re

import pytest
from spanhouse_storage import known_migrations
from spanhouse_storage.views.definitions import view_names

FROZEN_SCHEMA = 33
# These read tables that are also filled with the native module, so their rules exist only once.
SHARED_VIEWS = {"red_1h_mv", "red_1d_mv", "database_names_mv"}
# A new view on one of these tables would see no blocks of the native module.
VIEW_SOURCE = re.compile(r"\bFROM\s+`?(spans|call_halves|\w+_in)\b", re.IGNORECASE)
EXPLANATION = (
    "The views of ingest are frozen: they serve the reduced mode, and finish the segments of earlier releases, which "
    "changed views can store twice. Put the rule into a rollup or a query, or else only into native/. See "
    "'Change a rule of ingest' in docs/internals/development.md."
)


def find_changes(script):
    """Return the frozen views that a migration names, and the tables of the views to which it attaches another."""
    frozen_scripts = [migration.script for migration in known_migrations()[:FROZEN_SCHEMA]]
    frozen_views = view_names(frozen_scripts) - SHARED_VIEWS
    sql = re.sub(r"^\s*--.*", "", script, flags=re.MULTILINE)
    names = frozen_views.intersection(re.findall(r"\w+", sql))
    for statement in sql.split(";\n"):
        if "MATERIALIZED VIEW" in statement.upper():
            names.update(VIEW_SOURCE.findall(statement))
    return names


def test_later_migrations_leave_the_views_unchanged():
    later_scripts = [migration.script for migration in known_migrations()[FROZEN_SCHEMA:]]

    assert not find_changes("\n".join(later_scripts)), EXPLANATION


@pytest.mark.parametrize(
    ("script", "names"),
    [
        ("ALTER TABLE callers_mv MODIFY QUERY\nSELECT 1 FROM spans;\n", {"callers_mv"}),
        ("DROP VIEW IF EXISTS log_lines_mv;\n", {"log_lines_mv"}),
        ("CREATE MATERIALIZED VIEW IF NOT EXISTS new_mv TO new AS\nSELECT 1 FROM logs_in;\n", {"logs_in"}),
        ("ALTER TABLE red_1h_mv MODIFY QUERY\nSELECT 1 FROM red_1m;\n", set()),
        ("-- spans_mv leaves it empty.\nALTER TABLE spans ADD COLUMN new UInt8;\n", set()),
    ],
    ids=["changed", "dropped", "added", "shared", "column"],
)
def test_changes_of_views_are_found(script, names):
    assert find_changes(script) == names
