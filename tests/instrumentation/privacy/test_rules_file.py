import os
import re
import subprocess

import pytest
from spanhouse_instrumentation.privacy.censor import OpenCensor, censor_attributes
from spanhouse_instrumentation.privacy.rules import Rules
from spanhouse_instrumentation.privacy.rules_file import RulesFile
from spanhouse_instrumentation.privacy.rules_parser import parse_rules

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import SPANHOUSE_RUN, environment
from tests.support.children import Child
from tests.support.clock import Clock
from tests.support.polling import eventually

BROKEN = "- drop: shop.card\n-\tmask: shop.mail\n"
CORRECTED = BROKEN.replace("\t", " ")
PROGRAM = """
import sys, time
from opentelemetry import trace
from spanhouse_instrumentation.measuring import count
for line in sys.stdin:
    attributes = {"shop.card": 4711, "shop.mail": "eve", "shop.item": "lamp"}
    trace.get_tracer("shop").start_span("sale", attributes=attributes).end()
    count("sales", **attributes)
"""


@pytest.fixture
def program(tmp_path):
    """Run a program that ends a span for each line of its input, with broken rules."""
    (tmp_path / "rules.yaml").write_text(BROKEN)
    with otlp_sink() as sink:
        variables = environment(
            sink, SPANHOUSE_OTEL_PRIVACY_RULES="rules.yaml", OTEL_METRIC_EXPORT_INTERVAL="200", OTEL_SERVICE_NAME="shop"
        )
        with Child(
            [SPANHOUSE_RUN, "python", "-c", PROGRAM],
            cwd=tmp_path,
            env=variables,
            stdin=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        ) as process:
            yield sink, process


@pytest.mark.slow
def test_broken_rules_mask_everything_until_corrected(tmp_path, program):
    sink, process = program

    def sell():
        assert process.stdin is not None
        before = len(sink.spans)
        process.stdin.write("\n")
        process.stdin.flush()
        return dict(eventually(lambda: sink.spans[before:] or None)[0].attributes)

    assert sell() == {"shop.card": "***", "shop.mail": "***", "shop.item": "***"}
    (tmp_path / "rules.yaml").write_text(CORRECTED)
    eventually(lambda: sell() == {"shop.mail": "***", "shop.item": "lamp"})
    eventually(lambda: "lamp" in str(sink.metrics[-1]))

    _, errors = process.communicate()
    assert sink.spans[0].service == "shop"
    assert sink.spans[0].resource["host.name"] == "***" != sink.spans[-1].resource["host.name"]
    assert not re.findall(r"eve|\b4711\b", str(sink.metrics))  # timestamps can contain the digits
    first, second = errors.splitlines()
    assert f"{tmp_path}/rules.yaml:2: cannot be read" in first
    assert "applying the changed rules" in second


@pytest.mark.parametrize("content", [None, "", BROKEN], ids=["missing", "empty", "broken"])
def test_previous_rules_apply_while_file_is_unreadable(tmp_path, content, caplog):
    file, clock = tmp_path / "rules.yaml", Clock(0)
    file.write_text("- mask: a\n")
    censor = RulesFile(str(file), lambda: Rules(parse_rules(str(file), bytes)), OpenCensor(), clock=clock)
    if content is None:
        file.unlink()
    else:
        file.write_text(content)
    for _ in range(3):
        clock.now += 2
        assert censor_attributes(censor, {"a": 1, "b": 2}) == {"a": "***", "b": 2}
    (message,) = caplog.messages
    assert message.endswith("; the previous rules apply until the file is corrected")


def test_file_is_read_after_it_stops_changing(tmp_path):
    file, clock = tmp_path / "rules.yaml", Clock(0)
    file.write_text("- mask: [a, b]\n")
    censor = RulesFile(str(file), lambda: Rules(parse_rules(str(file), bytes)), OpenCensor(), clock=clock)
    for second, text in enumerate(("- mask: a\n", "- mask: a\n- mask: b\n- mask: c\n")):
        file.write_text(text)
        os.utime(file, (second, second))
        clock.now += 2
        assert censor_attributes(censor, {"a": 1, "b": 2, "c": 3}) == {"a": "***", "b": "***", "c": 3}
    clock.now += 2
    assert censor_attributes(censor, {"a": 1, "b": 2, "c": 3}) == {"a": "***", "b": "***", "c": "***"}
