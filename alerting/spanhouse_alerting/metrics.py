"""Prometheus metrics about alerting itself."""

from spanhouse_runtime.declared_metric import DeclaredMetrics, counter, gauge

from spanhouse_alerting.records.notification import Attempt


class AlertingMetrics(DeclaredMetrics):
    leader = gauge("spanhouse_alerting_leader", "", "1 if this process evaluates rules and sends notifications.")
    configuration_valid = gauge(
        "spanhouse_alerting_configuration_valid", "", "0 if the last reload of `alerting_file` failed."
    )
    groups_behind = gauge(
        "spanhouse_alerting_groups_behind", "groups", "Rule groups whose evaluation is late by more than an interval."
    )
    failed_rounds = counter(
        "spanhouse_alerting_failed_rounds_total", "rounds", "Evaluations whose results could not be stored."
    )
    attempts = counter(
        "spanhouse_notification_attempts_total",
        "attempts",
        "Attempts to deliver a notification. The outcome is `delivered`, `retryable` or `permanent`.",
        ("receiver", "outcome"),
    )

    def count_attempt(self, receiver: str, attempt: Attempt) -> None:
        outcome = "delivered" if attempt.is_delivered else "permanent" if attempt.is_permanent else "retryable"
        self.attempts.labels(receiver, outcome).inc()
