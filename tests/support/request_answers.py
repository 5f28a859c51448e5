"""The answers that must depend only on the set of spans."""


def describe_requests(get):
    """get: a function that takes a path below /api/v1 and parameters, and returns the JSON of one tenant and range."""
    services = get("services")["services"]
    answers = {
        "services": {row["service"]: _figures(row) for row in services},
        "edges": {
            (edge["client"], edge["server"]): (edge["calls"], edge["errors"], edge["client_ns"], edge["server_ns"])
            for edge in get("service-map")["edges"]
        },
        "from spans": {node["name"]: _figures(node) for node in get("service-map", q="duration > 0ns")["nodes"]},
    }
    for name in answers["services"]:
        for by in ("request", "span"):
            operations = get(f"services/{name}/operations", by=by)["operations"]
            answers[name, by] = {(row["operation"], row.get("kind")): _figures(row) for row in operations}
    for condition in ("kind = request", "kind = request and status = error"):
        traces = get("traces", q=condition, limit=1000)["traces"]
        answers[condition] = {trace["trace_id"]: (trace["spans"], trace["errors"]) for trace in traces}
    return answers


def _figures(row):
    return row["requests"], row["errors"], row["latency_ns"]
