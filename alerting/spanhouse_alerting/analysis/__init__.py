"""Analyses derive series and insights from traces and metrics. Their alerts are ordinary rules on these series."""

from spanhouse_alerting.analysis.baseline import Baseline
from spanhouse_alerting.analysis.capacity import Capacity, forecast_capacity
from spanhouse_alerting.analysis.count import Count
from spanhouse_alerting.analysis.custom import AnalysisContext, CustomAnalysis
from spanhouse_alerting.analysis.insight import Finding, Insight
from spanhouse_alerting.analysis.runner import RECORD_TYPES, run_analyses
from spanhouse_alerting.analysis.slo import Budget, Slo, read_budget

__all__ = [
    "RECORD_TYPES",
    "AnalysisContext",
    "Baseline",
    "Budget",
    "Capacity",
    "Count",
    "CustomAnalysis",
    "Finding",
    "Insight",
    "Slo",
    "forecast_capacity",
    "read_budget",
    "run_analyses",
]
