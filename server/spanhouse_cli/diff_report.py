"""The answer of a comparison as text for a terminal, and as Markdown for a pull request."""

import re
from collections.abc import Iterator, Mapping
from textwrap import indent
from typing import Any

from spanhouse_runtime.units import humanize_duration
from spanhouse_server.terminal import escape_control_characters
lazy from spanhouse_query.traces.normalization import omit_columns

from spanhouse_cli.output import format_table

type Json = Mapping[str, Any]

# GitHub refuses a comment of more than 65,536 characters.
_MAX_MARKDOWN = 60_000


def format_text(answer: Json) -> str:
    blocks = []
    for change in _select_changes(answer):
        title = escape_control_characters(f"{change['service']}  {change['request']}  {change['text']}")
        table = format_table(rows) if (rows := list(_list_steps(change))) else ""
        notes = map(escape_control_characters, _list_notes(change))
        blocks.append("\n".join([title, *(indent(text, "  ") for text in (table, *notes) if text)]))
    return "\n\n".join([*blocks, escape_control_characters(_summarize(answer))])


def format_markdown(answer: Json) -> str:
    summary = _summarize(answer)
    if answer["verdict"] == "no_data":  # it can name services
        summary = _code(summary)
    blocks = [f"### Spanhouse diff: {answer['verdict'].replace('_', ' ')}", summary]
    changes, size = _select_changes(answer), 0
    for number, change in enumerate(changes):
        # The text ends with the attributes, which applications have sent.
        text, _, common = change["text"].partition(" (")
        lines = [f"**{_code(change['service'])} {_code(change['request'])}**: {text} {_code(common[:-1])}".rstrip()]
        if rows := list(_list_steps(change)):
            lines += ["", "| calls | change | time | step |", "|--:|---|--:|---|"]
            lines += [f"| {' | '.join(cells)} | {_code(step).replace('|', r'\|')} |" for *cells, step in rows]
        if notes := list(_list_notes(change)):
            lines += ["", *(f"- {label}: {_code(note)}" for label, note in (note.split(": ", 1) for note in notes))]
        block = "\n".join(lines)
        if (size := size + len(block)) > _MAX_MARKDOWN:
            blocks.append(f"{len(changes) - number:,} more requests differ. The formats text and json have all.")
            break
        blocks.append(block)
    return "\n\n".join(blocks)


def _select_changes(answer: Json) -> list[Json]:
    """Leave out the requests in which steps have only moved, because these differ in each run."""
    if answer["verdict"] == "no_data":  # each request would be new or removed
        return []
    return [change for change in answer["changes"] if change["violations"] or not _has_only_moves(change)]


def _has_only_moves(change: Json) -> bool:
    return {step["type"] for step in change["steps"]} == {"moved"}


def _summarize(answer: Json) -> str:
    sentences = [answer["summary"]]
    if any(map(_has_only_moves, answer["changes"])):
        sentences.append("Some steps have only moved between requests.")
    if answer.get("meta", {}).get("truncated"):
        sentences.append(f"Only the first {len(answer['changes'])} differences are shown.")
    return " ".join(sentences)


def _list_steps(change: Json) -> Iterator[tuple[str, str, str, str]]:
    """Yield the added calls, the kind of change, the added time and the step."""
    for step in change["steps"]:
        added = step["after"] - step["before"] if step["type"] not in ("changed", "slower", "failing") else 0
        calls = f"{round(added, 1):+g}\N{MULTIPLICATION SIGN}" if added else ""
        time = f"{'-' if step['added_ns'] < 0 else '+'}{humanize_duration(abs(step['added_ns']))}"
        note = step["note"] + (", allowed" if step["is_allowed"] else "")
        text = omit_columns(step["text"])
        is_statement = not text.partition(" ")[2].startswith("/") and " " in text
        target = f" at {step['target']}" if step["target"] and not is_statement else ""
        yield calls, note, time if step["added_ns"] else "", text + target
        if step["type"] == "changed" and (previous := omit_columns(step["previous"])) != text:
            yield "", "was", "", previous


def _list_notes(change: Json) -> Iterator[str]:
    for violation in change["violations"]:
        yield f"fails: {violation}"
    if change["violations"]:
        yield f"trace: {change['example']}"


def _code(text: str) -> str:
    """Return text as code, in which no markup, link or mention has an effect."""
    text = escape_control_characters(text)
    fence = "`" * (1 + max(map(len, re.findall("`+", text)), default=0))
    return f"{fence} {text} {fence}" if "`" in text else f"`{text}`" if text else ""
