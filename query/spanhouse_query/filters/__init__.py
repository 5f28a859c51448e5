"""Compilers for filters on spans, logs and series of metrics: from the text of a user to an SQL condition."""

from spanhouse_query.filter_error import FilterError
from spanhouse_query.filters.grammar import parse, parse_search
from spanhouse_query.filters.name_grammar import parse_names
from spanhouse_query.filters.subject import LOG, SERIES, SPAN, Subject
from spanhouse_query.filters.trace_grammar import parse_traces

__all__ = ["LOG", "SERIES", "SPAN", "FilterError", "Subject", "parse", "parse_names", "parse_search", "parse_traces"]
