"""The requests whose answers are compared: those of a release's manual, and more in `requests.txt`."""

import re
import shlex
from itertools import pairwise
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

from spanhouse_runtime.durations import parse_duration_ns
from spanhouse_runtime.units import HOUR_NS, SECOND_NS

_ORIGIN = "http://127.0.0.1:8080"
_CURL = re.compile(rf"^ *(curl .*{re.escape(_ORIGIN)}.*)", re.MULTILINE)
# They describe the process or the present, or depend on when a periodic job ran. `saved.py` compares SLOs and alerts.
_NOT_COMPARED = {
    *("/metrics", "/api/v1/status", "/api/v1/me", "/api/v1/fleet", "/api/v1/stream", "/api/v1/logs/tail"),
    *("/api/v1/errors/first", "/api/v1/important-traces", "/api/v1/weekly-report", "/api/v1/slos"),
    *("/api/v1/insights", "/api/v1/insights/overview", "/api/v1/incidents", "/api/v1/notifications"),
    *("/api/v1/alerts", "/api/v1/alerts/rules", "/api/v1/alerts/summary", "/api/v1/metrics/stream"),
}
_DEFAULT_TIMES = {"from": HOUR_NS, "to": 0, "start": HOUR_NS, "end": 0, "time": 0}


def list_requests(source):
    """Return paths with their parameters, as in `/api/v1/services?from=now-5m`. source: that of a release."""
    pages = (page.read_text("utf-8").replace("\\\n", "") for page in sorted(source.glob("docs/**/*.md")))
    documented = [request for page in pages for command in _CURL.findall(page) if (request := _read_curl(command))]
    assert len(documented) > 50, "the examples of the manual were not recognized"
    lines = Path(__file__).with_name("requests.txt").read_text().splitlines()
    return list(dict.fromkeys([*documented, *(line for line in lines if line.startswith("/"))]))


def _read_curl(command):
    """Return the request of a command, unless it changes something or needs headers."""
    words = shlex.split(command.replace("…", ""))
    if {"-X", "-H"} & set(words):
        return None
    url = urlsplit(next(word for word in words if word.startswith(_ORIGIN)))
    parameters = [f"{name}={value}" for name, value in parse_qsl(url.query)]
    parameters += [value for option, value in pairwise(words) if option in ("-d", "--data-urlencode")]
    return None if url.path in _NOT_COMPARED else f"{url.path}?{'&'.join(parameters)}".removesuffix("?")


def resolve(request, openapi, now):
    """Return the path and the parameters of a request, with all times relative to `now` instead of the clock."""
    path, _, query = request.partition("?")
    parameters = [tuple(pair.split("=", 1)) for pair in re.split(r"&(?=[\w.\[\]]+=)", query) if pair]
    unset = _parameter_names(path, openapi) - {name for name, _ in parameters}
    parameters += [(name, f"now-{before}ns") for name, before in _DEFAULT_TIMES.items() if name in unset]

    def fix(value):
        match = re.fullmatch(r"now(?:-(\w+))?", value)
        return str((now - parse_duration_ns(match[1] or "0s")) // SECOND_NS) if match else value

    return path, [(name, fix(value)) for name, value in parameters]


def _parameter_names(path, openapi):
    templates = [template for template in openapi["paths"] if re.fullmatch(re.sub("{.+?}", "[^/]+", template), path)]
    template = min(templates, key=lambda template: template.count("{"))
    return {parameter.get("name") for parameter in openapi["paths"][template]["get"].get("parameters", ())}
