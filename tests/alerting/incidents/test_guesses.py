"""The cause of an incident while there is no evidence from traces."""

import pytest
from spanhouse_alerting.incidents.call_graph import CallGraph
from spanhouse_alerting.incidents.cause import guess_cause

from tests.alerting.incidents.system import firing

CALL, CALL_TO_ADDRESS = ("checkout", "payment"), ("checkout", "payment:8080")


@pytest.mark.parametrize(
    ("symptoms", "cause"),
    [
        ({CALL: {"quieter"}}, "checkout"),
        ({CALL: {"failing"}}, "payment"),
        ({CALL: {"quieter", "failing"}}, "payment"),
        ({CALL: {"quieter"}, CALL_TO_ADDRESS: {"failing"}}, "payment"),
    ],
)
def test_silent_service_is_not_the_cause_if_nobody_calls_it(symptoms, cause):
    alerts = [firing("ServiceFailing", "checkout"), firing("TrafficCollapsed", "payment")]
    graph = CallGraph(dict.fromkeys(symptoms, 0), symptoms, peers={"payment:8080"})

    assert guess_cause(alerts, graph).node == cause
    assert guess_cause(alerts[1:], graph).node == "payment"
