"""What a reader sees after opening a piece of evidence."""

from tests.query.explain.shop import LENGTH, WINDOW
from tests.support.spans import SECOND


def read_chart(service, tenant, evidence, at):
    parameters = {"query": evidence["metrics_q"], "time": at // SECOND}
    answer = service.get("/prometheus/api/v1/query", parameters, tenant=tenant)
    return [float(series["value"][1]) for series in answer["data"]["result"]]


def count_traces(service, tenant, evidence):
    parameters = {"q": evidence["q"], "from": WINDOW, "to": WINDOW + LENGTH, "limit": 100}
    return len(service.get("/api/v1/traces", parameters, tenant=tenant)["traces"])
