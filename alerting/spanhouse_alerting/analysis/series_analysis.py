"""What baselines and capacities have in common: they analyse each series of an expression."""

from collections.abc import Mapping
from itertools import chain
from typing import Annotated

import promql_parser as nodes
from pydantic import AfterValidator
from spanhouse_query.interface.promql import is_range_vector
from spanhouse_query.interface.series import Floats, Matrix, drop_name, identity

from spanhouse_alerting.analysis.base import AlertingAnalysis, Sample, SeriesName, parse_expression, step_samples
from spanhouse_alerting.analysis.insight import Finding
from spanhouse_alerting.files.rule_file import RuleGroup
from spanhouse_alerting.records.alert import Labels

MAX_SERIES = 200


def _check_expression(text: str) -> str:
    tree = parse_expression(text)
    if is_range_vector(tree) or isinstance(tree, nodes.StringLiteral):
        raise ValueError("the expression must return one number per series, as rate(orders_total[5m]) does")
    return text


class SeriesAnalysis(AlertingAnalysis):
    """An analysis that derives series `NAME:…` from each series of `expr`, and has one warning on them."""

    name: SeriesName
    expr: Annotated[str, AfterValidator(_check_expression)]

    def _warning(self, name: str, expr: str, summary: str) -> RuleGroup:
        return self._group([self._alert(name, expr, "warning", summary, **{self.type: self.name})])

    def _samples(self, labels: Labels, step: int, values: Mapping[str, float]) -> list[Sample]:
        """Return the samples of derived series. values: by the end of their names."""
        samples = (step_samples(f"{self.name}:{name}", labels, step, value) for name, value in values.items())
        return list(chain.from_iterable(samples))

    def _status(self, series: int, learning: int, summary: str, values: Mapping[str, float]) -> Finding:
        """Return the finding about the analysis as a whole."""
        return Finding(
            type=f"{self.type} status",
            category="learning" if learning else "active" if series else "no data",
            summary=summary if series else f"{self.name} has no series",
            values={**values, "learning": learning},
        )


def split_series(matrix: Matrix) -> list[tuple[Labels, Floats]]:
    """Return the labels, without the name, and the values of each series. Raises ValueError if they cannot be used."""
    labels = [drop_name(own) for own in matrix.labels]
    if len(labels) > MAX_SERIES:
        raise ValueError(f"expr returns {len(labels)} series, more than {MAX_SERIES}; aggregate them or select fewer")
    if len(set(map(identity, labels))) < len(labels):
        raise ValueError("expr returns series that differ only in their metric name")
    if matrix.histograms is not None and matrix.histograms.present.any():
        raise ValueError("expr returns histograms; apply a function such as histogram_quantile")
    return list(zip(labels, matrix.nan_filled, strict=True))
