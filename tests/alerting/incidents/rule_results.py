"""The results of built-in rules on the data of a tenant."""

import anyio
from spanhouse_alerting.evaluation.promql import evaluate_expression
from spanhouse_alerting.rules import builtin_groups
from spanhouse_query.metrics.series import Steps

RULES = {rule.name: rule for group in builtin_groups().values() for rule in group.rules}


def results_of(name, queries, at):
    """Return the labels for which the condition of a rule is true, 10 s after the time that it reads."""
    return list(anyio.run(evaluate_expression, queries, RULES[name].expr, Steps.at(at), at + 10_000).labels)
