"""The parser and the evaluator of PromQL."""

from spanhouse_query.metrics.promql import LOOKBACK, BadExpression, QueryError, parse, run_query
from spanhouse_query.metrics.promql.dry_run import dry_run, find_unsupported
from spanhouse_query.metrics.promql.evaluator import Evaluator
from spanhouse_query.metrics.promql.formatting import charge_labels, format_number
from spanhouse_query.metrics.promql.functions import FUNCTIONS
from spanhouse_query.metrics.promql.missing_calls import hide_unknown
from spanhouse_query.metrics.promql.modifiers import format_expression
from spanhouse_query.metrics.promql.operators import evaluate_binary
from spanhouse_query.metrics.promql.operators.elementwise import COMPARISON
from spanhouse_query.metrics.promql.parser import (
    find_reach,
    is_range_vector,
    selector_of,
    selectors_in,
    strip_parentheses,
)
from spanhouse_query.metrics.promql.selectors import SelectorReader
from spanhouse_query.metrics.promql.values import Scalar, String, Value
from spanhouse_query.metrics.promql.worker_thread import EventLoopCaller, WorkerCancelled, run_in_worker
