"""The operators of LogQL that differ from those of PromQL."""

from dataclasses import replace

import numpy as np
from promql_parser import BinaryExpr

from spanhouse_query.metrics.promql.evaluator import Evaluator
from spanhouse_query.metrics.promql.values import Scalar, String, Value
from spanhouse_query.metrics.series import Matrix
from spanhouse_query.metrics.series.annotations import add_warning


class LogqlEvaluator(Evaluator):
    """An evaluator in which a division by zero gives NaN. Infinity would exceed every threshold."""

    def _apply_operator(self, node: BinaryExpr, left: Value, right: Value) -> Value:
        if str(node.op) == "/" and not isinstance(right, String) and (right.values == 0).any():
            if _has_infinity(super()._apply_operator(node, left, right)):
                add_warning("a division by zero gives NaN, which exceeds no threshold", language="LogQL")
            right = replace(right, values=np.where(right.values == 0, np.nan, right.values))
        return super()._apply_operator(node, left, right)


def _has_infinity(value: Value) -> bool:
    if isinstance(value, Matrix):
        return bool(np.isinf(value.values[value.present]).any())
    return isinstance(value, Scalar) and bool(np.isinf(value.values).any())
