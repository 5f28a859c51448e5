"""The comparison of two time ranges that names the cause of a change."""

from spanhouse_query.explain.answer import Evidence, EvidenceType, ExplainedCause, Explanation, SummaryLine
from spanhouse_query.explain.explanation import explain
from spanhouse_query.explain.first_data import explain_with_any_baseline
from spanhouse_query.explain.onset import begin_at_onset
from spanhouse_query.explain.question import Question
from spanhouse_query.explain.summary import select_reasons
from spanhouse_query.explain.trace_comparison import MIN_TRACES
from spanhouse_query.traces.analysis.selection import AttributeDifference
