"""Details for the first causes of an explanation, which are appended to the sentences of their evidence.

    failures     get their reason:     `…, mostly with the status 503.`
    slow calls   get their statement:  `…; the statement is "SELECT … FROM orders".`
    slow code    gets the function whose time has grown, if the service records stacks

Causes are ranked on the forest, which has the examined spans as arrays, but lacks these texts. Attributes are expensive
to read, so this module reads them afterwards, for a sample of the spans of at most three findings. The sampled spans
vote on the reason or statement. No score changes. A span is given by its index in the forest.
"""

import textwrap
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np
from spanhouse_calls.groups import Integers
from spanhouse_storage.semantics.conventions import SERVER_ADDRESS, SERVER_PORT
from spanhouse_storage.semantics.span_columns import first_attribute
lazy from spanhouse_native import is_rejection, name_code

from spanhouse_query.errors.reasons import reason_columns, write_reason
from spanhouse_query.explain.finding import Finding, add_detail, quoted, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.ranking import Suspect
from spanhouse_query.explain.senders import Senders
from spanhouse_query.explain.span_choice import KEY, choose_spans, select_spans, stored_keys
from spanhouse_query.filters.values import Bindings
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.database_tags import NAMESPACE_KEYS, SYSTEM_SQL
from spanhouse_query.traces.normalization import MAX_LENGTH, TEXT_KEYS, normalize_sql, omit_columns
from spanhouse_query.traces.sample_plan import Plan
from spanhouse_query.traces.stacks import MAX_STACKS_LENGTH, STACKS_ATTRIBUTE, find_grown_function

type Rows = dict[int, dict[str, Any]]
"""The columns that were read, by span."""


def _exception(field: str) -> str:
    """Return SQL for a field of the last exception of a span."""
    return f"arrayLast(event -> event.name = 'exception', events).attributes['exception.{field}']"


# The last key is that of a summary, which is no statement to quote.
CALL_COLUMNS = f"""toValidUTF8(substringUTF8({first_attribute(TEXT_KEYS[:-1])}, 1, {MAX_LENGTH})) AS text,
    {SYSTEM_SQL} AS system, {first_attribute(SERVER_ADDRESS)} AS address,
    {first_attribute(SERVER_PORT)} AS port, {first_attribute(NAMESPACE_KEYS)} AS namespace"""

_MAX_CAUSES = 2
_MIN_SHARE_OF_VOTES = 0.5
_NEARLY_ALL = 0.9
_STATEMENT_LENGTH = 80
_REQUEST_TIMEOUT = "408"
_GENERIC_SERVER_ERROR = "500"
_REASON = reason_columns(
    f"if({_exception('type')} != '', {_exception('type')}, attributes['error.type'])",
    f"if({_exception('message')} != '', {_exception('message')}, status_message)",
    _exception("stacktrace"),
)
_STACKS = f"toValidUTF8(substringUTF8(attributes['{STACKS_ATTRIBUTE}'], 1, {MAX_STACKS_LENGTH})) AS stacks"


@dataclass(frozen=True, slots=True)
class _SpanReader:
    """Reads further columns of the spans in a forest."""

    reader: Reader
    forest: Forest
    plans: Sequence[Plan]

    async def sample(self, columns: str, *groups: Integers, bind: Bindings | None = None) -> Rows:
        """Read some spans of each group, at most the first of each trace. The columns can use `CALL_COLUMNS`."""
        spans = np.concatenate([choose_spans(self.forest, group, self.plans) for group in groups])
        where = select_spans(self.forest, spans, self.plans)
        sql = f"WITH {CALL_COLUMNS} SELECT {KEY} AS key, {columns} FROM spans_v2 WHERE {where.sql}"
        column_parameters = bind.parameters if bind else {}
        rows = await self.reader.rows(sql, where.parameters, **column_parameters)
        span_of_key = dict(zip(stored_keys(self.forest, spans), spans.tolist(), strict=True))
        return {span_of_key[row["key"]]: row for row in rows}


async def add_details(
    reader: Reader, forest: Forest, senders: Senders, suspects: Sequence[Suspect], plans: Sequence[Plan]
) -> None:
    """Extend the evidence of the first suspects in place."""
    spans = _SpanReader(reader, forest, plans)
    profiled = {sender.service for sender in senders.all if "spanhouse.profile.after_ms" in sender.attributes}
    for finding in _choose_findings(suspects):
        is_slow_code = finding.evidence.type in ("self", "calls")  # more own time, or more repetitions of a call
        if is_slow_code and forest.service_of(finding.affected[0]) in profiled:
            _add_function(forest, finding, await spans.sample(_STACKS, finding.affected, finding.unaffected))
        # With this order, the sample has the slowest call of each trace.
        calls = finding.calls[np.argsort(-forest.spans.duration[finding.calls])]
        if finding.evidence.type == "errors":
            rows = await spans.sample(f"address, {_REASON}", calls)
            _add_reason(forest, finding, rows)
            _add_missing_server_spans(forest, finding, rows)
        elif len(calls):
            bind = Bindings()
            rows = await spans.sample(f"{normalize_sql('text', 'system', bind)} AS statement", calls, bind=bind)
            _add_statement(forest, finding, rows)


def _choose_findings(suspects: Sequence[Suspect]) -> list[Finding]:
    """Return the strongest finding of each of the first suspects, and the failures that begin in the very first."""
    findings = [suspect.findings[0] for suspect in suspects[:_MAX_CAUSES]]
    for finding in suspects[0].findings:
        if finding.evidence.type == "errors" and not finding.evidence.caller:
            findings.append(finding)
            break
    distinct = {id(finding): finding for finding in findings}
    return list(distinct.values())


def _add_statement(forest: Forest, finding: Finding, rows: Rows) -> None:
    time_by_statement = Counter[str]()
    for span, row in rows.items():
        time_by_statement[quote_statement(row["statement"])] += int(forest.spans.duration[span])
    _add_most_common(finding, time_by_statement, if_all="; the statement is", if_most="; the statement is mostly")


def quote_statement(statement: str) -> str:
    """Return a shortened statement in quotes, or an empty string if it is only one word, as in `GET ?`."""
    text = textwrap.shorten(omit_columns(statement).replace('"', ""), _STATEMENT_LENGTH, placeholder=" …")
    has_several_words = " " in text.replace("?", "").strip()
    return quoted(text) if has_several_words else ""


def _add_reason(forest: Forest, finding: Finding, rows: Rows) -> None:
    reasons = Counter(_find_reason(forest, span, row) for span, row in rows.items())
    _add_most_common(finding, reasons, if_all=", with", if_most=", mostly with")
    if not finding.evidence.detail:  # different messages can have one status
        statuses = Counter(_name_status(forest, span) for span in rows)
        _add_most_common(finding, statuses, if_all=", with", if_most=", mostly with")


def _add_most_common(finding: Finding, votes: Counter[str], *, if_all: str, if_most: str) -> None:
    """Append the detail with the most votes, if it has enough. if_all, if_most: the words that introduce it."""
    if not votes:
        return
    detail, count = votes.most_common(1)[0]
    if detail and count >= _MIN_SHARE_OF_VOTES * votes.total():
        opening = if_all if len(votes) == 1 else if_most
        add_detail(finding.evidence, opening, detail)


def _find_reason(forest: Forest, span: int, row: dict[str, Any]) -> str:
    """Return the HTTP status with which a call failed, or else the exception, or the gRPC status with its message."""
    code = forest.names[forest.spans.code[span]]
    error_type = row["type"]
    # `error.type` can repeat the status, also as its number.
    has_exception = bool(error_type) and code not in (error_type, name_code("", error_type) or error_type)
    if code and (_is_call(forest, span) or not has_exception):
        is_http = code.isdigit()
        if is_http or not row["message"]:
            return _name_status(forest, span)
        error_type = code
    reason = write_reason(error_type, row["message"], row["root_cause"], row["stack_start"])
    return quoted(reason) if reason else ""


def _name_status(forest: Forest, span: int) -> str:
    """Return the words for the status of a span, or an empty string if it says no more than that a service failed."""
    code = forest.names[forest.spans.code[span]]
    if not code or (code == _GENERIC_SERVER_ERROR and not _is_call(forest, span)):
        return ""
    return f"the status {code}"


def _is_call(forest: Forest, span: int) -> bool:
    return bool(forest.called[span] != forest.spans.service[span])


def _add_missing_server_spans(forest: Forest, finding: Finding, rows: Rows) -> None:
    """Say so if the failed calls have no server span, although the successful ones have."""
    evidence = finding.evidence
    successes = finding.unaffected[forest.in_window[finding.unaffected]]
    if not (evidence.peer and rows and len(successes)):
        return
    successes_with_server = (forest.callee[successes] >= 0).mean()
    failures_without_server = (forest.callee[finding.calls] < 0).mean()
    if min(successes_with_server, failures_without_server) < _NEARLY_ALL:
        return
    outcome = f"did not reach {shown(evidence.peer)}"
    # A process that crashes or hangs leaves no span either, but it does not reject a request.
    codes = {forest.names[code] for code in forest.spans.code[list(rows)].tolist()}
    is_refused = all(is_rejection(code) and code != _REQUEST_TIMEOUT for code in codes)
    if not is_refused:
        outcome += ", or it did not finish them"
    address, _ = Counter(row["address"] for row in rows.values()).most_common(1)[0]
    target = f" to {shown(address)}" if address else ""
    evidence.text += f" Unlike the other calls{target}, they have no server span, so they {outcome}."


def _add_function(forest: Forest, finding: Finding, rows: Rows) -> None:
    """Name the function that accounts for the added time, by comparing the stacks of slow and of usual spans."""
    slow = np.intersect1d(finding.affected, list(rows))
    usual = np.intersect1d(finding.unaffected, list(rows))
    if not len(slow) or not len(usual):
        return
    # Repeated calls add their time in child spans, which the own time leaves out.
    repeats_calls = finding.evidence.type == "calls"
    times = forest.spans.duration if repeats_calls else forest.own_time
    added_ns = float(times[slow].mean() - times[usual].mean())
    usual_stacks = [rows[span]["stacks"] for span in usual.tolist()]
    slow_stacks = [rows[span]["stacks"] for span in slow.tolist()]
    if function := find_grown_function(usual_stacks, slow_stacks, added_ns=added_ns, in_child_spans=repeats_calls):
        add_detail(finding.evidence, ",", function.phrase)
        finding.evidence.location = function.location
