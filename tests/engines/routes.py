"""The answers to the routes in routes.txt."""

import re
from pathlib import Path
from urllib.parse import quote, unquote, urlencode

from spanhouse_runtime.durations import parse_duration_ns
from spanhouse_runtime.units import HOUR_NS

from tests.engines.comparison import compare, read_json
from tests.support.spans import SECOND

# These describe the process or the present, whatever range is requested.
_NOT_COMPARED = (
    *("/metrics", "/api/v1/status", "/api/v1/compliance", "/api/v1/weekly-report"),
    *("/api/v1/services/shop/health", "/api/v1/metrics/trend", "/api/v1/instrumentation"),
    *("/api/v1/checks", "/api/v1/insights", "/api/v1/insights/overview"),
)
_DEFAULT_TIMES = {"from": HOUR_NS, "to": 0, "start": HOUR_NS, "end": 0, "time": 0}


def find_failing_routes(server, trace_id, now):
    """Return the routes that fail, or lack their text. now: unix nanoseconds."""
    failures = []
    for route, expected in _read_routes(trace_id, now):
        status, body = server.get(quote(route, safe="/?&=[]%"))
        if status != 200 or expected.encode() not in body:
            failures.append((route, status, body[:400]))
    return failures


def read_answers(server, trace_id, end, sent_at):
    """Return the answer of each route for ranges with this end. sent_at: precedes all data's arrival."""
    openapi, answers = server.get_json("/openapi.json"), {}
    for route, expected in _read_routes(trace_id, end):
        path, parameters = _resolve(unquote(route), openapi, end)
        status, body = server.get(f"{path}?{urlencode(parameters)}")
        assert status == 200, (route, body)
        assert expected.encode() in body, (route, body)
        if path not in _NOT_COMPARED:
            answers[route] = read_json(body.decode(), sent_at)
        if path == "/api/v1/service-map":
            for edge in answers[route]["edges"]:
                del edge["exemplars"][1:]  # the typical call changes when its hour or day is rolled up
    return answers


def find_differences(expected, answers):
    differences = (each for route in expected for each in compare(expected[route], answers[route], route))
    return [str(each) for each in differences if ".meta.live" not in each.path]  # the minutes without a rollup


def _read_routes(trace_id, now):
    end = now // SECOND
    for line in Path(__file__).with_name("routes.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            expected, _, route = line.replace("TRACE", trace_id).partition(" ")
            yield route.strip().replace("RANGE", f"start={end - 3 * 3600}&end={end}"), expected


def _resolve(request, openapi, now):
    """Return the path and the parameters of a request, with all times relative to `now` instead of the clock."""
    path, _, query = request.partition("?")
    parameters = [tuple(pair.split("=", 1)) for pair in re.split(r"&(?=[\w.\[\]]+=)", query) if pair]
    unset = _parameter_names(path, openapi) - {name for name, _ in parameters}
    parameters += [(name, f"now-{before}ns") for name, before in _DEFAULT_TIMES.items() if name in unset]

    def fix(value):
        match = re.fullmatch(r"now(?:-(\w+))?", value)
        return str((now - parse_duration_ns(match[1] or "0s")) // SECOND) if match else value

    return path, [(name, fix(value)) for name, value in parameters]


def _parameter_names(path, openapi):
    templates = [template for template in openapi["paths"] if re.fullmatch(re.sub("{.+?}", "[^/]+", template), path)]
    template = min(templates, key=lambda template: template.count("{"))
    return {parameter.get("name") for parameter in openapi["paths"][template]["get"].get("parameters", ())}
