"""The filter language, and the SQL conditions on spans and log records that it compiles to."""

from spanhouse_query.filters import LOG, SPAN, Subject, ast, parse, parse_names, parse_search
from spanhouse_query.filters.compile import Condition
from spanhouse_query.filters.log_filter import build_log_filter
from spanhouse_query.filters.span_filter import SpanFilter, build_span_filter
from spanhouse_query.filters.values import Bindings, has_value, value_of
