"""Removal of the results that depend on missing calls. Operators such as `absent` and `or` would take them for none."""

from datetime import timedelta

import numpy as np
import promql_parser as nodes
from spanhouse_runtime.units import MILLISECOND_NS

from spanhouse_query.metrics.promql.parser import walk
from spanhouse_query.metrics.promql.values import Scalar, String, Value
from spanhouse_query.metrics.series import Steps
from spanhouse_query.store_access.reader import Reader


def hide_unknown(value: Value, tree: nodes.Expr, steps: Steps, reader: Reader) -> Value:
    """Return the value of an expression without the steps that may lack calls. A scalar is NaN there."""
    calls = reader.inexact_calls
    if calls is None or calls.share or isinstance(value, String):
        return value
    selectors = (node for node in walk(tree) if isinstance(node, nodes.VectorSelector | nodes.SubqueryExpr))
    may_read_ahead = any(node.at is not None or (node.offset or timedelta()) < timedelta() for node in selectors)
    is_known = (steps.instants <= calls.minutes.start // MILLISECOND_NS) & (not may_read_ahead)
    if isinstance(value, Scalar):
        return Scalar(np.where(is_known, value.values, np.nan))
    return value.mask(np.broadcast_to(is_known, value.shape))
