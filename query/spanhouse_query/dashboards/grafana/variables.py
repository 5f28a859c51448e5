"""Variables, and references to them in queries and titles."""

import re
from collections.abc import Iterable

from promql_parser import VectorSelector
from pydantic import ValidationError

from spanhouse_query.dashboards.grafana.captured_label import find_captured_label
from spanhouse_query.dashboards.grafana.node import Node
from spanhouse_query.dashboards.grafana.notes import Notes, Unsupported, quote
from spanhouse_query.dashboards.model import MAX_VARIABLES, Variable
from spanhouse_query.http_api.middleware import MAX_BODY
from spanhouse_query.http_api.problems import body_too_large
from spanhouse_query.metrics.promql import BadExpression, parse
from spanhouse_query.metrics.promql.parser import selectors_in

# The name is in one of three groups: `$name`, `${name:format}` or the old `[[name:format]]`.
_REFERENCE = re.compile(r"\$([A-Za-z_]\w*)|\$\{([A-Za-z_][\w.]*)(?::[\w:-]*)?\}|\[\[(\w+)(?::\w+)?\]\]", re.ASCII)
_BUILT_IN = ("__interval", "__interval_ms", "__rate_interval", "__range", "__range_s", "__range_ms")
_LABEL_VALUES = re.compile(r"label_values\((?:(.*),)?([^,]*)\)", re.DOTALL)
_QUERY_RESULT = re.compile(r"query_result\((.*)\)", re.DOTALL)
_UNESCAPED_COMMA = re.compile(r"(?<!\\),")
_PLAIN_VALUE = re.compile(r"[\w:, -]*")
_ALL = "$__all"
_MAX_REPLACED_LENGTH = 2_000
_MAX_TOTAL_LENGTH = 8 * MAX_BODY
_TOO_MANY_CONSTANTS = (
    f"with the values of its constants, the dashboard has more than {MAX_BODY:,} bytes; shorten them, or split it"
)


class Variables:
    """The variables of a dashboard. Those with only one possible value are replaced by it.

    inputs: the list `__inputs` of a dashboard that was exported for sharing.
    """

    def __init__(self, definitions: Iterable[Node], inputs: Iterable[Node], notes: Notes) -> None:
        self.converted: dict[str, Variable] = {}
        self.data_source_types: dict[str, str] = {}
        self._constants: dict[str, str] = {}
        self._raw_names: set[str] = set()
        self._notes = notes
        self._replaced_length = 0
        for item in inputs:
            if item["type"].text == "datasource":
                self.data_source_types[item["name"].text] = item["pluginId"].text
            else:
                self._constants[item["name"].text] = item["value"].text
        for definition in definitions:
            try:
                self._add(definition)
            except (Unsupported, ValidationError) as error:
                notes.left_out(f"the variable {quote(definition['name'].text)}", error)

    def rewrite(self, text: str) -> str:
        """Return a string with the values of constants, and with other references in the syntax of Spanhouse.

        Raises Problem (413) before the values take much more memory than a dashboard can have.
        """

        def replace(reference: re.Match[str]) -> str:
            name = _name(reference)
            if name in self._constants:
                value = self._constants[name][:_MAX_REPLACED_LENGTH]
                self._replaced_length += len(value)
                if self._replaced_length > _MAX_TOTAL_LENGTH:
                    raise body_too_large(_TOO_MANY_CONSTANTS)
                return value
            if name in self._raw_names:
                return f"${{{name}:raw}}"
            return (
                f"${{{name}}}" if not reference[1] and (name in self.converted or name in _BUILT_IN) else reference[0]
            )

        return _REFERENCE.sub(replace, text)

    def undefined(self, text: str) -> list[str]:
        """Return the references in a rewritten text that the web UI cannot replace."""
        references = _REFERENCE.finditer(text)
        return [match[0] for match in references if _name(match) not in (*self.converted, *_BUILT_IN)]

    def with_examples(self, text: str) -> str:
        """Return a rewritten text with a possible value for each variable."""

        def replace(reference: re.Match[str]) -> str:
            name = _name(reference)
            if variable := self.converted.get(name):
                value = variable.default or "".join(variable.values[:1])
                if name in self._raw_names:
                    return value.replace("\\", "\\\\")
                return re.sub(r"[^\w.]", "", value) or "example"
            return reference[0] if name not in _BUILT_IN else "60" if name.endswith(("_s", "_ms")) else "1m"

        return _REFERENCE.sub(replace, text)

    def data_source_type(self, data_source: Node) -> str:
        """Return the type of a data source, or an empty string if the file does not tell it."""
        reference = _REFERENCE.fullmatch(data_source.text or data_source["uid"].text)
        return data_source["type"].text or (self.data_source_types.get(_name(reference), "") if reference else "")

    def _add(self, definition: Node) -> None:
        name, kind = definition["name"].text, definition["type"].text
        query = self.rewrite(definition["query"].text or definition["query.query"].text).strip()
        if kind == "datasource":
            self.data_source_types[name] = query
        elif kind in ("adhoc", "groupby"):
            raise Unsupported("filters and groups for all queries are not supported")
        elif kind == "constant":
            self._constants[name] = query or _selected(definition)
        elif kind == "interval" and _selected(definition).startswith("$__auto"):
            self._constants[name] = "${__rate_interval}"
            self._notes.changed("Automatic intervals are replaced by $__rate_interval", quote(name))
        elif kind in ("custom", "interval"):
            values = [item.replace("\\,", ",").rpartition(" : ")[2].strip() for item in _UNESCAPED_COMMA.split(query)]
            self._add_list(definition, values if query else _saved_values(definition))
        elif kind == "textbox":
            text = _selected(definition) if "value" in definition["current"].fields else query
            self._add_variable(definition, free_text=True, default=text)
            self._raw_names.add(name)
        elif kind == "query" and (source := self._label_source(definition, query)):
            self._add_variable(definition, **source)
        else:
            self._notes.changed("Variables with other queries offer only their saved values", quote(name))
            self._add_variable(definition, values=_saved_values(definition) or [""])

    def _add_list(self, definition: Node, values: list[str]) -> None:
        name = definition["name"].text
        if len(values) == 1 and not definition["includeAll"]:
            self._constants[name] = values[0]
            return
        self._add_variable(definition, values=values)
        # Grafana only escapes the values of variables that can have several.
        if not definition["multi"] and not definition["includeAll"] and not all(map(_PLAIN_VALUE.fullmatch, values)):
            self._raw_names.add(name)

    def _label_source(self, definition: Node, query: str) -> dict[str, str] | None:
        """Return the fields of a variable that offers the values of a label."""
        subject, pattern = quote(definition["name"].text), definition["regex"].text
        if match := _LABEL_VALUES.fullmatch(query):
            pattern = self.rewrite(pattern)
            # As in Grafana, an expression between slashes matches anywhere, and others match the whole value.
            pattern = _without_slashes(pattern) if pattern.startswith("/") else pattern and f"^(?:{pattern})$"
            return {"label": match[2].strip().strip('"'), "selector": (match[1] or "").strip(), "pattern": pattern}
        if captured := find_captured_label(self.rewrite(_without_slashes(pattern))):
            self._notes.changed("Variables offer all values of their label instead of the result of a query", subject)
            return {"label": captured.label, "selector": self._selector_in(query), "pattern": captured.pattern}
        return None

    def _selector_in(self, query: str) -> str:
        """Return a query that is a selector, the only metric of another query, or an empty text."""
        query = match[1].strip() if (match := _QUERY_RESULT.fullmatch(query)) else query
        try:
            tree = parse(self.with_examples(query))
            names = {selector.metric_name for selector in selectors_in(tree)}
        except BadExpression:
            return ""
        if isinstance(tree, VectorSelector):
            return query
        name = names.pop() if len(names) == 1 else ""
        return name if name.isidentifier() and name in query else ""

    def _add_variable(self, definition: Node, **source: str | bool | list[str]) -> None:
        name, selected = definition["name"].text, _selected(definition)
        if len(self.converted) == MAX_VARIABLES:
            raise Unsupported(f"a dashboard can have {MAX_VARIABLES} variables")
        if definition["hide"].text in ("2", "hideVariable"):
            self._notes.changed("Hidden variables are shown", quote(name))
        if definition["includeAll"] and definition["allValue"].text not in ("", ".*", ".+"):
            self._notes.changed("All accepts every value instead of the custom value for it", quote(name))
        # The saved value of a label is one of the system that the file comes from.
        default = selected if isinstance(values := source.get("values"), list) and selected in values else ""
        if len(list(definition["current.value"])) > 1:
            self._notes.changed("Variables start with one value instead of their selection", quote(name))
        fields = {"name": name, "title": definition["label"].text, "default": default}
        switches = {"include_all": bool(definition["includeAll"]), "multi": bool(definition["multi"])}
        self.converted[name] = Variable.model_validate(fields | switches | source)


def _name(reference: re.Match[str]) -> str:
    return reference[1] or reference[2] or reference[3]


def _without_slashes(pattern: str) -> str:
    return pattern[1:].rpartition("/")[0] if pattern.startswith("/") else pattern


def _selected(definition: Node) -> str:
    return definition["current.value"].first.text


def _saved_values(definition: Node) -> list[str]:
    values = [*(option["value"].text for option in definition["options"]), _selected(definition)]
    return [value for value in dict.fromkeys(values) if value not in ("", _ALL)]
