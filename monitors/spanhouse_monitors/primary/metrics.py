"""Prometheus metrics about the election of the primary."""

from spanhouse_runtime.declared_metric import DeclaredMetrics, gauge


class GroupMetrics(DeclaredMetrics):
    primary = gauge("spanhouse_group_primary", "", "1 if this member acts as the primary.")
    epoch = gauge("spanhouse_group_epoch", "", "Epoch of the primary that this member knows; 0 if it knows none.")
    voting = gauge("spanhouse_group_voting_members", "members", "Members that respond and vote, including this one.")
    errors = gauge(
        "spanhouse_group_member_errors", "members", "Members whose last request failed, or whose `members` differ."
    )
