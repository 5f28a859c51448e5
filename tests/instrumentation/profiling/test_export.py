import re

import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.profiling.test_sampler import PROGRAM
from tests.instrumentation.running import environment, run

pytestmark = pytest.mark.slow


def test_privacy_rules_and_length_limit_apply(tmp_path):
    with otlp_sink() as sink:
        variables = environment(
            sink,
            OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT="80",
            SPANHOUSE_OTEL_PRIVACY_RULES="[{mask: spanhouse.profile.location}, {scrub: '*'}]",
            SPANHOUSE_OTEL_EXIT_TIMEOUT="1m",
        )
        run(["--profile", "python", PROGRAM, "thread"], tmp_path, variables)

    [span] = sink.spans
    assert span.resource["spanhouse.profile.after_ms"] == 100
    assert span.attributes["spanhouse.profile.location"] == "***"
    assert re.fullmatch(r"(.+[)\]] \d+\n?)+", span.attributes["spanhouse.profile.stacks"])
    assert "<module>" not in span.attributes["spanhouse.profile.stacks"].partition("\n")[0]
