import pytest

from tests.demo.otlp_sink import otlp_sink
from tests.instrumentation.running import environment, run

PROGRAM = """
import flask
application = flask.Flask("shop")
application.config["TRUSTED_HOSTS"] = ["shop.test"]
print(application.test_client().get("/").status_code)
"""


@pytest.mark.slow
@pytest.mark.parametrize("excluded_urls", ["", "health"])
def test_flask_answers_untrusted_host_with_400(excluded_urls, tmp_path):
    with otlp_sink() as sink:
        variables = environment(sink, OTEL_PYTHON_EXCLUDED_URLS=excluded_urls, SPANHOUSE_OTEL_EXIT_TIMEOUT="1m")
        process = run(["python", "-c", PROGRAM], tmp_path, variables)

    assert process.stdout == "400\n", process.stderr
    assert [entry.attributes["http.response.status_code"] for entry in sink.spans] == [400]
