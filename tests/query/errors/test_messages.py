import pytest
from spanhouse_query.errors.messages import shorten_message

PYTHON_GRPC = (
    "<_InactiveRpcError of RPC that terminated with:\n\tstatus = StatusCode.UNAVAILABLE\n"
    '\tdetails = "the bank does not answer"\n\tdebug_error_string = "UNKNOWN:Error received {grpc_status:14}"\n>'
)
CASES = [
    ("card  declined:\nno funds", "card declined: no funds"),
    (PYTHON_GRPC, "UNAVAILABLE: the bank does not answer"),
    (PYTHON_GRPC[:100], "UNAVAILABLE: the ban"),
    (PYTHON_GRPC.replace("the bank does not answer", ""), "UNAVAILABLE"),
    ("quote: rpc error: code = NotFound desc = no such fare", "quote: NotFound: no such fare"),
    ('Status(StatusCode="Unavailable", Detail="no route", DebugException="System.Net")', "Unavailable: no route"),
    (
        "load fares: failed to connect to `user=fares database=rail`: 10.0.0.7:5432 (db): server error: "
        'FATAL: password authentication failed for user "fares"',
        'load fares: failed to … FATAL: password authentication failed for user "fares"',
    ),
    (
        "PKIX path validation failed: java.security.cert.CertPathValidatorException: validity check failed\n"
        "\tat sun.security.ssl.Alert.create(Alert.java:131)\n\t... 12 more",
        "PKIX path validation failed … validity check failed",
    ),
    ('Get "https://rates.example/' + "a" * 80 + '": context deadline exceeded', "Get … context deadline exceeded"),
    ("x" * 100, "x" * 79 + "…"),
    ("invalid order: " + "x" * 100, "invalid order: " + "x" * 64 + "…"),
    ("x" * 100 + ": " + "y" * 100, "… " + "y" * 77 + "…"),
]


@pytest.mark.parametrize(("message", "expected"), CASES, ids=range(len(CASES)))
def test_short_message_keeps_the_reason(message, expected):
    assert shorten_message(message, 80) == expected
    assert all(len(shorten_message(message, length)) <= length for length in range(1, 200))
