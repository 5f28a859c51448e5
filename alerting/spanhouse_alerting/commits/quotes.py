"""The example traces and the text with which incidents, alerts and notifications quote spans and log records.

A deletion removes only the text, because a commit is only valid with all of its rows. Labels identify an alert, so they
stay until its record has expired. A deletion then empties all versions of this record.
"""

from collections.abc import Sequence

from spanhouse_runtime.units import unix_milliseconds
from spanhouse_storage import QueryPool
from spanhouse_storage.deletion.mutations import OF_TENANT, Mutations
from spanhouse_storage.deletion.selection import NOTHING
from spanhouse_storage.sql import literal

from spanhouse_alerting.commits.tables import CHANGES, IS_VALID, USER_CHANGES

QUOTING_KINDS = ("incident", "alert", "notification", "notification_part", "notification_group", "announcement")
# Members of the JSON in `body`, at any depth.
SENTENCES = ("text", "cause", "title", "summary", "description")
# These are removed only from incidents.
DETAILS = ("attribute", "value", "operation", "peer", "detail", "location", "headline")
FILTERS = ("q", "logs_q", "metrics_q")
LISTS = ("missing", "new")

_STRING = r'"(?:[^"\\]|\\.)*"'


def _members(names: Sequence[str], value: str = _STRING) -> str:
    return f'"({"|".join(names)})":{value}'


def _replace(text: str, pattern: str, value: str) -> str:
    replacement = rf'"\1":{value}'
    return f"replaceRegexpAll({text}, {literal(pattern)}, {literal(replacement)})"


def _without_evidence(sentences: Sequence[str]) -> str:
    text = _replace("body", _members([*sentences, *DETAILS]), '"[deleted]"')
    text = _replace(text, _members(FILTERS), '""')
    return _replace(text, _members(LISTS, rf"\[(?:{_STRING},?)*\]"), "[]")


def _without(incident_sentences: Sequence[str], other_sentences: Sequence[str]) -> str:
    others = _replace("body", _members(other_sentences), '"[deleted]"')
    return f"if(kind = 'incident', {_without_evidence(incident_sentences)}, {others})"


_ANY_QUOTE = rf'"(?:{"|".join(SENTENCES + DETAILS + FILTERS + LISTS)})":\[?((?:{_STRING},)*{_STRING})[,\]}}]'
_QUOTES = f"arrayStringConcat(extractAll(body, {literal(_ANY_QUOTE)}))"
_KINDS = f"kind IN {QUOTING_KINDS}"
_EXAMPLE = """toFixedString(unhex(arrayJoin(extractAll(body, '"([0-9a-f]{32})"'))), 16)"""
_INCIDENTS = f"FROM {CHANGES} WHERE {OF_TENANT} AND kind = 'incident'"
_LABEL_MAPS = rf'"(?:\w*labels|annotations)":(\{{(?:{_STRING}:{_STRING},?)*\}})'
_LABELS = f"arrayStringConcat(extractAll(body, {literal(_LABEL_MAPS)}))"
_EXPIRED_RECORDS = f"""
SELECT kind, key FROM (
    SELECT * FROM {CHANGES} WHERE {OF_TENANT} AND {IS_VALID}
    UNION ALL
    SELECT * FROM {USER_CHANGES} WHERE {OF_TENANT})
GROUP BY kind, key
HAVING argMax(expires_at, (version, batch)) <= %d AND max(%s)
"""
# The JSON of an incident has examples in its cause, and in each piece of evidence.
_INCIDENT_EXAMPLES_SQL = f"""
SELECT tenant, groupUniqArrayArray(extractAll(body, '[[,] ?"([0-9a-f]{{32}})"')) AS ids
FROM {CHANGES}
WHERE kind = 'incident' AND at >= {{since:Int64}} * 1000
GROUP BY tenant
HAVING notEmpty(ids)
"""


async def read_incident_examples(pool: QueryPool, since: int) -> dict[str, list[str]]:
    """Return the ids of the example traces by tenant, of the incidents that changed since a time in Unix seconds."""
    result = await pool.rows(_INCIDENT_EXAMPLES_SQL, {"since": since})
    return {row["tenant"]: row["ids"] for row in result.rows}


async def find_citing_incidents(mutations: Mutations) -> list[str]:
    """Return the incidents with selected data in one of their example traces. Call this before it is deleted."""
    if not (items := mutations.selection.items) or not await mutations.count(CHANGES, "kind = 'incident'"):
        return []
    is_example = f"{OF_TENANT} AND trace_id IN (SELECT {_EXAMPLE} {_INCIDENTS})"
    traces = " UNION ALL ".join(
        f"SELECT trace_id FROM {table} WHERE {is_example} AND ({where})" for table, where in items.items()
    )
    return [
        row["key"] for row in await mutations.select(f"SELECT DISTINCT key {_INCIDENTS} AND {_EXAMPLE} IN ({traces})")
    ]


async def remove_quotes(mutations: Mutations, incidents: list[str]) -> bool:
    """Remove the evidence of some incidents, and all text of the selected records. Return whether there was any."""
    ids = ", ".join(literal(f'"{incident}"') for incident in incidents)
    conditions = {
        _without(SENTENCES, SENTENCES): mutations.selection.quotes.replace("quotes", _QUOTES),
        _without(["text"], ["cause"]): f"arrayExists(id -> position(body, id) > 0, [{ids}])" if ids else NOTHING,
    }
    has_changed = False
    for body, condition in conditions.items():
        has_quotes = f"{_KINDS} AND ({condition}) AND body != {body}"
        for partition, hashes in await mutations.find(CHANGES, has_quotes, "body"):
            await mutations.update_in(CHANGES, partition, f"body = {body}", f"sipHash64(body) IN {hashes}")
            has_changed = True
    return has_changed


async def empty_expired_records(mutations: Mutations) -> None:
    """Remove the records with selected labels from the history. No process writes them again."""
    if (condition := mutations.selection.alert_labels) == NOTHING:
        return
    records = _EXPIRED_RECORDS % (unix_milliseconds(), condition.replace("alert_labels", _LABELS))
    for table in (CHANGES, USER_CHANGES):
        await mutations.update(table, "body = ''", f"body != '' AND (kind, key) IN ({records})", "kind, key, version")
