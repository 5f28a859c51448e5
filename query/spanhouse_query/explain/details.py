"""The reason of failures, the statement of slow calls and the function of slow code, for the first causes."""

from __future__ import annotations

import textwrap
from collections import Counter
from collections.abc import Sequence
from typing import Any, TypeAlias

import numpy as np
from spanhouse_calls.groups import Integers

from spanhouse_query.errors.reasons import reason_columns, write_reason
from spanhouse_query.explain.finding import Finding, add_detail, quoted, shown
from spanhouse_query.explain.forest import Forest
from spanhouse_query.explain.ranking import Suspect
from spanhouse_query.explain.senders import Senders
from spanhouse_query.explain.span_choice import KEY, choose_spans, select_spans, stored_keys
from spanhouse_query.explain.status_codes import is_rejection
from spanhouse_query.filters.values import Bindings
from spanhouse_query.store_access.reader import Reader
from spanhouse_query.traces.normalization import MAX_LENGTH, normalize_sql, omit_columns
from spanhouse_query.traces.sample_plan import Plan
from spanhouse_query.traces.stacks import MAX_STACKS_LENGTH, STACKS_ATTRIBUTE, find_grown_function

Rows: TypeAlias = dict[int, dict[str, Any]]

_EITHER = "if(attributes['{0}'] != '', attributes['{0}'], attributes['{1}'])".format
CALL_COLUMNS = f"""toValidUTF8(substringUTF8({_EITHER("db.query.text", "db.statement")}, 1, {MAX_LENGTH})) AS text,
    {_EITHER("db.system.name", "db.system")} AS system, {_EITHER("server.address", "net.peer.name")} AS address,
    {_EITHER("server.port", "net.peer.port")} AS port, {_EITHER("db.namespace", "db.name")} AS namespace"""

_CAUSES = 2
_MOST = 0.5
_NEARLY_ALL = 0.9
_STATEMENT_LENGTH = 80
_EXCEPTION = "arrayLast(event -> event.name = 'exception', events).attributes['exception.{}']".format
_REASON = reason_columns(
    f"if({_EXCEPTION('type')} != '', {_EXCEPTION('type')}, attributes['error.type'])",
    f"if({_EXCEPTION('message')} != '', {_EXCEPTION('message')}, status_message)",
    _EXCEPTION("stacktrace"),
)
_STACKS = f"toValidUTF8(substringUTF8(attributes['{STACKS_ATTRIBUTE}'], 1, {MAX_STACKS_LENGTH})) AS stacks"


async def add_details(
    reader: Reader, forest: Forest, senders: Senders, suspects: Sequence[Suspect], plans: Sequence[Plan]
) -> None:
    """Extend the sentences of the strongest findings of the first suspects, and that of the first one's failures."""

    async def read(columns: str, *groups: Integers, bind: Bindings | None = None) -> Rows:
        spans = np.concatenate([choose_spans(forest, spans, plans) for spans in groups])
        where = select_spans(forest, spans, plans)
        sql = f"WITH {CALL_COLUMNS} SELECT {KEY} AS key, {columns} FROM all_spans WHERE {where.sql}"
        rows = await reader.rows(sql, where.parameters, **(bind.parameters if bind else {}))
        span_of_key = dict(zip(stored_keys(forest, spans), spans.tolist(), strict=True))
        return {span_of_key[row["key"]]: row for row in rows}

    profiled = {sender.service for sender in senders.all if "spanhouse.profile.after_ms" in sender.attributes}
    findings = [suspect.findings[0] for suspect in suspects[:_CAUSES]]
    findings += [own for own in suspects[0].findings if own.evidence.type == "errors" and not own.evidence.caller][:1]
    for finding in {id(finding): finding for finding in findings}.values():
        calls = finding.calls[np.argsort(-forest.spans.duration[finding.calls])]
        if finding.evidence.type in ("self", "calls") and forest.service_of(finding.affected[0]) in profiled:
            _add_function(forest, finding, await read(_STACKS, finding.affected, finding.unaffected))
        if finding.evidence.type == "errors":
            rows = await read(f"address, {_REASON}", calls)
            _add_most_common(finding, ", {}with", Counter(_find_reason(forest, *item) for item in rows.items()))
            if not finding.evidence.detail:  # different messages can have one status
                _add_most_common(finding, ", {}with", Counter(_name_status(forest, span) for span in rows))
            _add_missing_server_spans(forest, finding, rows)
        elif len(calls):
            bind, times = Bindings(), Counter[str]()
            rows = await read(f"{normalize_sql('text', 'system', bind)} AS statement", calls, bind=bind)
            for span, row in rows.items():
                times[quote_statement(row["statement"])] += int(forest.spans.duration[span])
            _add_most_common(finding, "; the statement is {}", times)


def quote_statement(statement: str) -> str:
    text = textwrap.shorten(omit_columns(statement).replace('"', ""), _STATEMENT_LENGTH, placeholder=" …")
    return quoted(text) if " " in text.replace("?", "").strip() else ""


def _add_most_common(finding: Finding, opening: str, votes: Counter[str]) -> None:
    for detail, count in votes.most_common(1):
        if detail and count >= _MOST * votes.total():
            add_detail(finding.evidence, opening.format("mostly " if len(votes) > 1 else "").rstrip(), detail)


def _find_reason(forest: Forest, span: int, row: dict[str, Any]) -> str:
    """Return the HTTP status with which a call failed, or else the exception, or the gRPC status with its message."""
    code, type_ = forest.names[forest.spans.code[span]], row["type"]
    is_call = forest.called[span] != forest.spans.service[span]
    if code and (is_call or type_ in ("", code)):
        if code.isdigit() or not row["message"]:
            return _name_status(forest, span)
        type_ = code
    reason = write_reason(type_, row["message"], row["root_cause"])
    return reason and quoted(reason)


def _name_status(forest: Forest, span: int) -> str:
    code, is_call = forest.names[forest.spans.code[span]], forest.called[span] != forest.spans.service[span]
    return f"the status {code}" if code and (is_call or code != "500") else ""


def _add_missing_server_spans(forest: Forest, finding: Finding, rows: Rows) -> None:
    """Say so if the failed calls have no server span, although the successful ones have."""
    evidence, successes = finding.evidence, finding.unaffected[forest.in_window[finding.unaffected]]
    if not (evidence.peer and rows and len(successes)):
        return
    if min((forest.callee[successes] >= 0).mean(), (forest.callee[finding.calls] < 0).mean()) >= _NEARLY_ALL:
        ((address, _),) = Counter(row["address"] for row in rows.values()).most_common(1)
        # A process that crashes or hangs leaves no span either, but it does not reject a request.
        codes = {forest.names[code] for code in forest.spans.code[list(rows)].tolist()}
        is_refused = all(is_rejection(code) and code != "408" for code in codes)
        outcome = f"did not reach {shown(evidence.peer)}{'' if is_refused else ', or it did not finish them'}"
        target = f" to {shown(address)}" if address else ""
        evidence.text += f" Unlike the other calls{target}, they have no server span, so they {outcome}."


def _add_function(forest: Forest, finding: Finding, rows: Rows) -> None:
    after, before = (np.intersect1d(spans, list(rows)) for spans in (finding.affected, finding.unaffected))
    if not len(after) or not len(before):
        return
    is_loop = finding.evidence.type == "calls"
    times = forest.spans.duration if is_loop else forest.own_time
    usual, now = ([rows[span]["stacks"] for span in spans.tolist()] for spans in (before, after))
    added_ns = float(times[after].mean() - times[before].mean())
    if function := find_grown_function(usual, now, added_ns=added_ns, in_child_spans=is_loop):
        add_detail(finding.evidence, ",", function.phrase)
        finding.evidence.location = function.location
