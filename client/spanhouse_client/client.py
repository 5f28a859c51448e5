"""HTTP client for the query API."""

import json
import random
import re
import warnings
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from datetime import datetime, timedelta
from functools import partial
from http.client import HTTPResponse
from itertools import zip_longest
from os import PathLike, environ
from pathlib import Path
from time import monotonic, sleep
from typing import Any
from urllib.error import HTTPError
from urllib.parse import quote, urlencode, urlsplit
from urllib.request import ProxyHandler, Request, build_opener, getproxies, proxy_bypass, urlopen

from spanhouse_client.download import download
from spanhouse_client.proxies import is_direct
from spanhouse_client.rows import Rows, SqlRows, TraceRows
from spanhouse_client.trace import Trace

_LOCAL_URL = "http://127.0.0.1:8080"
_MAX_PAGE_SIZE = 1000
_KEEP_ALIVE_SECONDS = 15.0  # for how long the server can be silent in a stream
_RECONNECT_SECONDS, _MAX_RECONNECT_SECONDS = 1.0, 15.0
_UNAVAILABLE = (502, 503)
_TOKEN = re.compile(r"[!-~]*")
_COLUMN_NAME = re.compile(r'(?:"(?:[^"\\]|\\.)*"|[^,])+')  # up to the next comma outside of quotes
_WARNING_PREFIX = "299 - "
_TIMES_OF_SUMMARIES = ("first_seen", "last_seen", "rate_since", "rate_until")
_FORMATS_BY_SUFFIX = {".parquet": "parquet", ".json": "otlp", ".jsonl": "otlp", ".ndjson": "otlp", ".otlp": "otlp"}
_EXPORT_TIMEOUT = 3600.0  # the server sends nothing while a filter finds nothing


class ApiError(Exception):
    """Raised when the query API returns an error response.

    status: HTTP status code. problem: JSON of the error, with members such as `type`, `detail` and `parameter`.
    """

    def __init__(self, status: int, problem: Mapping[str, Any]) -> None:
        super().__init__(f"{status}: {problem.get('detail', 'no reason given')}")
        self.status = status
        self.problem = problem


class Spanhouse:
    """HTTP client that queries the data of one Spanhouse tenant.

    url: by default SPANHOUSE_URL, or else the server on this machine.
    token: an API token, if the server requires a login. By default SPANHOUSE_TOKEN, unless `url` is given and differs
        from SPANHOUSE_URL.
    tenant: by default the only one of the token, or `default`.
    headers: additional HTTP headers for each request, for example for a proxy.

    Methods accept all parameters of their API endpoint (docs/reference/api.md) as keyword arguments. Write `from_`
    for the Python keyword `from`. Values can be datetime and timedelta objects. None omits a parameter, and
    a list repeats it. A timedelta as `from_` or `to` is the time before now.
    """

    def __init__(
        self,
        url: str | None = None,
        *,
        tenant: str | None = None,
        token: str | None = None,
        headers: Mapping[str, str] | None = None,
        timeout: float = 30.0,
    ) -> None:
        default_url = environ.get("SPANHOUSE_URL", "").strip().rstrip("/")
        is_default = url is None or url.rstrip("/") == default_url
        if token is None and is_default and "authorization" not in map(str.lower, headers or ()):
            token = environ.get("SPANHOUSE_TOKEN")
        url = (default_url or _LOCAL_URL) if url is None else url
        self._url = url.rstrip("/")
        self._headers = {**({"X-Scope-OrgID": tenant} if tenant else {}), **(headers or {})}
        self._token = (token or "").strip()  # as read from a file
        if not _TOKEN.fullmatch(self._token):  # the error of http.client would show the token
            raise ValueError("the token contains spaces or other invalid characters; pass it without `Bearer`")
        self._timeout = timeout
        # Wherever `urlopen` follows the rule, it is used, because the program may have installed an opener for it.
        must_bypass = getproxies() and is_direct(url) and not proxy_bypass(urlsplit(url).netloc)
        self._opener = build_opener(ProxyHandler({})) if must_bypass else None

    def get(self, path: str, **parameters: Any) -> Any:
        """Return the JSON of an API path such as `/api/v1/status`. Raises ApiError for an error response."""
        with self._open(path, parameters, self._timeout) as response:
            return json.load(response)

    def services(self, **parameters: Any) -> Rows:
        """Return the services with their numbers of requests and errors, and their latency."""
        return self._get_rows("/api/v1/services", "services", parameters)

    def operations(self, service: str, **parameters: Any) -> Rows:
        """Return the operations of a service with their numbers of requests and errors, and their latency."""
        return self._get_rows(f"/api/v1/services/{quote(service, safe='')}/operations", "operations", parameters)

    def edges(self, **parameters: Any) -> Rows:
        """Return the edges of the service map: calls between services, with errors and latency."""
        return self._get_rows("/api/v1/service-map", "edges", parameters)

    def latency(self, **parameters: Any) -> Rows:
        """Return latency percentiles over time, with one row for each time step and group of spans."""
        response = self.get("/api/v1/latency", **parameters)
        rows = ({**series["group"], **point} for series in response["series"] for point in series["points"])
        return Rows(rows, response["meta"], ["t"])

    def traces(
        self, q: str | None = None, *, limit: int = 20, columns: str | Iterable[str] | None = None, **parameters: Any
    ) -> Rows:
        """Return summaries of the traces that match the filter `q` and the parameters, at most `limit`.

        Reads as many pages as needed. `meta["truncated"]` says whether there are more.
        columns: attributes or fields. A row has them in `values`, and a data frame under their names.
        """
        listed = columns if isinstance(columns, str) else ",".join(columns or ())
        parameters |= {"q": q, "columns": listed or None}
        pages = list(self._get_pages("/api/v1/traces", "traces", limit, parameters))
        is_truncated = pages[-1]["cursor"] is not None or any(page["meta"]["truncated"] for page in pages)
        meta = {**pages[0]["meta"], "total": pages[0]["total"], "truncated": is_truncated}
        names = [name.strip() for name in _COLUMN_NAME.findall(listed)]
        return TraceRows([trace for page in pages for trace in page["traces"]], meta, names)

    def trace(self, trace_id: str) -> Trace:
        """Return a trace as a tree of spans, with their attributes and events."""
        path = f"/api/v1/traces/{quote(trace_id, safe='')}"
        # Only the columns have the names under which services are stored. Spans that arrive later are left out.
        trace = Trace.of(trace_id, self.get(path, view="columns"))
        trace.add_details(self.get(path))
        return trace

    def logs(self, q: str | None = None, *, limit: int = 100, **parameters: Any) -> Rows:
        """Return the log records that match the filter `q` and the parameters, at most `limit`.

        Reads as many pages as needed. `meta["truncated"]` says whether there are more.
        """
        return self._get_logs("/api/v1/logs", limit, {**parameters, "q": q})

    def trace_logs(self, trace_id: str, *, limit: int = 1000, **parameters: Any) -> Rows:
        """Return the log records of a trace, the oldest first."""
        return self._get_logs(f"/api/v1/traces/{quote(trace_id, safe='')}/logs", limit, parameters)

    def log_counts(self, **parameters: Any) -> Rows:
        """Return the number of log records for each value of `group_by`, in total and for each time step."""
        response = self.get("/api/v1/logs/counts", **parameters)
        return Rows(response["groups"], {**response["meta"], "total": response["total"], "times": response["times"]})

    def analyze(self, *, group_by: str | Iterable[str] = (), **parameters: Any) -> Rows:
        """Return measures of spans or log records, with a row for each group and a column for each name and measure.

        The groups beyond `limit` are one row with `is_other`. With `series=True`, a group has a row for each step.
        """
        names = group_by if isinstance(group_by, str) else ",".join(group_by)
        response = self.get("/api/v1/analyze", group_by=names or None, **parameters)
        details = {key: response[key] for key in ("measures", "other_groups", "previous_range")}
        details["min_people"] = response.get("min_people")
        total = _name_values(response, response["total"]["values"], response["total"]["previous"])
        return Rows(_analysis_rows(response), {**response["meta"], **details, "total": total}, ["t"])

    def explain(self, **parameters: Any) -> dict[str, Any]:
        """Return what changed between a window and a baseline, with `verdict`, `summary`, `causes` and `triggers`.

        With `onset="auto"`, the window begins when the change began, and the result has that time as `onset`.
        """
        explanation: dict[str, Any] = self.get("/api/v1/explain", **parameters)
        return explanation

    def sql(self, statement: str, **parameters: Any) -> SqlRows:
        """Run a SELECT on `spans`, `logs` or `metrics`, from `from_` to `to`. This needs the token of an admin."""
        body = {name.rstrip("_"): _format(name, value) for name, value in parameters.items() if value is not None}
        with self._open("/api/v1/sql", {}, self._timeout, {"statement": statement, **body}) as response:
            return SqlRows(json.load(response))

    def export(self, path: str | PathLike[str], *, format: str | None = None, **parameters: Any) -> None:
        """Write the spans that match the parameters into a file, or with `signal="logs"` the log records.

        format: `parquet`, or `otlp` for lines of JSON. By default, the suffix of the path decides.
        An interrupted export raises OSError. It leaves no file, and does not change an existing one.
        If data of the time range has expired or is damaged, this issues a warning.
        """
        file = Path(path)
        format = format or _FORMATS_BY_SUFFIX.get(file.suffix.lower())
        if not format:
            raise ValueError(f'{file.name} does not end in .parquet or .jsonl; pass format="parquet" or "otlp"')
        with self._open(
            "/api/v1/export", {**parameters, "format": format}, max(self._timeout, _EXPORT_TIMEOUT)
        ) as response:
            for header in response.headers.get_all("Warning", ()):
                warnings.warn(header.removeprefix(_WARNING_PREFIX).strip('"'), stacklevel=2)
            download(response, file)

    def subscribe(
        self, query: str, *, on_error: Callable[[ApiError], object] | None = None, **parameters: Any
    ) -> Generator[Rows, None, None]:
        """Generate the series of a PromQL query at each `interval`. Their `meta` has `warnings` and `infos`.

        on_error: gets the error of a later evaluation, and the subscription continues. By default the error is raised.
        Without `lasting`, this connects again when the server ends the stream, and waits up to `timeout` for a restart.
        """
        timeout = self._timeout + _KEEP_ALIVE_SECONDS
        connect = partial(self._open, "/api/v1/metrics/stream", {"query": query, **parameters}, timeout)
        response = connect()
        while True:
            with response:
                for name, content in _read_events(response):
                    if name == "result":
                        yield _series_rows(content)
                    elif name == "error" and on_error and content["status"] != 401:
                        on_error(ApiError(content["status"], content))
                    elif name == "error":
                        raise ApiError(content["status"], content)
            if parameters.get("lasting") is not None:
                return
            response = self._reconnect(connect, on_error)

    def _reconnect(
        self, connect: Callable[[], HTTPResponse], on_error: Callable[[ApiError], object] | None
    ) -> HTTPResponse:
        pause, deadline = _RECONNECT_SECONDS, monotonic() + self._timeout
        while True:
            sleep(pause * random.uniform(0.5, 1))  # noqa: S311 - a restart ends the streams of all clients at once
            pause = min(2 * pause, _MAX_RECONNECT_SECONDS)
            try:
                return connect()
            except ApiError as error:
                if on_error and error.status not in (401, 403):
                    on_error(error)
                    deadline = monotonic() + self._timeout
                elif error.status not in _UNAVAILABLE or monotonic() >= deadline:
                    raise
            except OSError:
                if monotonic() >= deadline:
                    raise

    def _open(self, path: str, parameters: Mapping[str, Any], timeout: float, body: object = None) -> HTTPResponse:
        query = [
            (name.rstrip("_"), _format(name, item))
            for name, value in parameters.items()
            for item in (value if isinstance(value, list | tuple | set | frozenset) else [value])
            if item is not None
        ]
        request = Request(f"{self._url}{path}?{urlencode(query)}", headers=self._headers)  # noqa: S310
        if body is not None:
            request.data = json.dumps(body).encode()
            request.add_header("Content-Type", "application/json")
        if self._token:
            request.add_unredirected_header("Authorization", f"Bearer {self._token}")
        send = self._opener.open if self._opener else urlopen
        try:
            response: HTTPResponse = send(request, timeout=timeout)
        except HTTPError as error:
            with error:
                raise ApiError(error.code, _parse_problem(error)) from None
        return response

    def _get_rows(self, path: str, name: str, parameters: Mapping[str, Any]) -> Rows:
        response = self.get(path, **parameters)
        return Rows(response[name], response["meta"], _TIMES_OF_SUMMARIES)

    def _get_logs(self, path: str, limit: int, parameters: Mapping[str, Any]) -> Rows:
        pages = list(self._get_pages(path, "logs", limit, parameters))
        # The hints of a long search come with its first records, or with its end.
        first = next((page for page in pages if page["logs"]), pages[-1])
        meta = {**first["meta"], "truncated": pages[-1]["cursor"] is not None}
        return Rows((record for page in pages for record in page["logs"]), meta, ["time", "reported_time"])

    def _get_pages(self, path: str, name: str, limit: int, parameters: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
        cursor = None
        while True:
            page = self.get(path, **parameters, limit=min(limit, _MAX_PAGE_SIZE), cursor=cursor)
            yield page
            limit, cursor = limit - len(page[name]), page["cursor"]
            if limit <= 0 or cursor is None:
                return


def _read_events(response: HTTPResponse) -> Iterator[tuple[str, Any]]:
    """Generate the name and the JSON of each server-sent event, except for one that is cut off."""
    name = ""
    for line in response:
        if line.startswith(b"event:"):
            name = line.removeprefix(b"event:").strip().decode()
        elif line.startswith(b"data:") and line.endswith(b"\n"):
            yield name, json.loads(line.removeprefix(b"data:"))


def _series_rows(response: Mapping[str, Any]) -> Rows:
    """Convert a response of Prometheus' API. A scalar or a string becomes a series without labels."""
    result, result_type = response["data"]["result"], response["data"]["resultType"]
    series = result if result_type in ("vector", "matrix") else [{"metric": {}, "value": result}]
    return Rows(series, {name: response.get(name, []) for name in ("warnings", "infos")})


def _analysis_rows(response: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    names = response["group_by"]
    if reserved := {"t", "is_other", *(measure["name"] for measure in response["measures"])}.intersection(names):
        raise ValueError(f"two columns would be named {min(reserved)}; write the attribute with its scope or in quotes")
    groups = [*response["groups"], response["other"]] if names else [response["total"]]
    for group in filter(None, groups):
        keys = {**dict(zip_longest(names, group["keys"])), "is_other": group is response["other"]}
        if group["series"] is None:
            yield {**keys, **_name_values(response, group["values"], group["previous"])}
        for step, time in enumerate(response["times"]):
            values, previous = ([line[step] for line in group[key] or ()] for key in ("series", "previous_series"))
            yield {**keys, "t": time, **_name_values(response, values, previous)}


def _name_values(response: Mapping[str, Any], values: list[Any], previous: list[Any] | None) -> dict[str, Any]:
    names = [measure["name"] for measure in response["measures"]]
    previous_values = {f"previous.{name}": value for name, value in zip(names, previous or (), strict=False)}
    return {**dict(zip(names, values, strict=True)), **previous_values}


def _format(name: str, value: Any) -> str:
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, datetime):
        return value.astimezone().isoformat()
    if isinstance(value, timedelta):
        duration = f"{value // timedelta(microseconds=1)}us"
        if name.rstrip("_").rpartition("_")[2] not in ("from", "to"):
            return duration
        if value < timedelta():
            raise ValueError(f"a timedelta as `{name}` is the time before now, so it cannot be negative")
        return f"now-{duration}"
    return str(value)


def _parse_problem(response: HTTPResponse | HTTPError) -> Mapping[str, Any]:
    """Return the JSON body of an error response, or an empty mapping if a proxy returned something else."""
    try:
        problem = json.load(response)
    except ValueError:
        problem = None
    return problem if isinstance(problem, dict) else {}
