"""Every query of any stored data has a valid response, or an error with a reason."""

import json
import math

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from jsonschema import Draft202012Validator
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    SummaryDataPoint,
)

from tests.query.metrics.ingest import MINUTE, START, feed
from tests.support.effort import examples
from tests.support.metrics import DELTA, counter, exponential_histogram, gauge, histogram, number, summary

TENANT = "any-query"
METRICS = ["gauge", "counter", "delta", "level", "explicit", "exponential", "summary", "nothing"]
EXTREMES = [0.0, -0.0, 1e308, -1e308, math.nan, math.inf, -math.inf, 5e-324, 1.0]
Buckets = ExponentialHistogramDataPoint.Buckets


@pytest.fixture(scope="module")
def schemas(service):
    """Store metrics of every type with extreme values, and return the schemas of the responses."""
    timestamps = [START + step * MINUTE // 2 for step in range(len(EXTREMES))]
    values = list(zip(timestamps, EXTREMES, strict=True))
    feed(
        service,
        TENANT,
        {
            "web": [
                gauge(
                    "gauge", *(number(value, {"host": str(n % 2)}, at=when) for n, (when, value) in enumerate(values))
                ),
                counter("counter", *(number(value, at=when, started=START) for when, value in values)),
                counter("delta", *(number(value, at=when) for when, value in values), temporality=DELTA),
                counter("level", *(number(value, at=when) for when, value in values), monotonic=False),
                histogram(
                    "explicit",
                    *(
                        HistogramDataPoint(
                            time_unix_nano=when,
                            count=2 * n,
                            sum=n,
                            bucket_counts=[n, n],
                            explicit_bounds=[math.inf if n == 3 else float(n)],
                        )
                        for n, when in enumerate(timestamps)
                    ),
                ),
                exponential_histogram(
                    "exponential",
                    *(
                        ExponentialHistogramDataPoint(
                            time_unix_nano=when,
                            count=2,
                            scale=20 - 5 * n,
                            positive=Buckets(offset=2**31 - 2 if n == 1 else n, bucket_counts=[1]),
                            negative=Buckets(offset=-(2**31) + 2 if n == 2 else n, bucket_counts=[1]),
                        )
                        for n, when in enumerate(timestamps)
                    ),
                ),
                summary(
                    "summary", *(SummaryDataPoint(time_unix_nano=when, count=n) for n, when in enumerate(timestamps))
                ),
            ]
        },
    )
    document = service.get("/openapi.json")
    return {
        path: Draft202012Validator(
            {
                **item["get"]["responses"]["200"]["content"]["application/json"]["schema"],
                "components": document["components"],
            }
        )
        for path, item in document["paths"].items()
        if path.startswith("/api/v1/metrics/") and "{" not in path and not path.endswith("/stream")
    }


series_parameters = st.fixed_dictionaries(
    {
        "metric": st.sampled_from(METRICS),
        "from": st.sampled_from([START, START - MINUTE, START + 1, 0, "now-1h"]),
    },
    optional={
        "to": st.sampled_from([START + 6 * MINUTE, START + 2, "now", "now+1h", 4 * 10**18]),
        "aggregation": st.sampled_from(
            ["sum", "avg", "min", "max", "count", "last", "increase", "rate", "p0", "p99.9"]
        ),
        "over_time": st.sampled_from(["last", "avg", "min", "max", "sum", "count", "increase", "rate"]),
        "group_by": st.sampled_from(["", "service", "host", "resource.x,point.host", "a,b,c"]),
        "q": st.sampled_from(["", 'host = "1"', "host > 0 or not x exists", "("]),
        "staleness": st.sampled_from(["0s", "1ns", "1m", "1w"]),
        "limit": st.sampled_from([1, 1000]),
    },
)
step_parameters = st.fixed_dictionaries(
    {},
    optional={
        "step": st.sampled_from(["1ms", "1s", "7s", "1m", "1d", "0s"]),
        "max_points": st.sampled_from([2, 3, 120, 11_000]),
        "moving_average": st.sampled_from(["0s", "90s", "1h"]),
    },
)
compare_parameters = st.fixed_dictionaries({}, optional={"compare": st.sampled_from(["1ms", "1m", "50y", "1h"])})
trend_parameters = st.fixed_dictionaries(
    {},
    optional={
        "confidence": st.sampled_from([0.5, 0.999]),
        "horizon": st.sampled_from(["0s", "1h"]),
        "threshold": st.sampled_from([0, 1]),
        "seasonal": st.sampled_from(["true", "false"]),
    },
)
requests = st.one_of(
    st.tuples(st.just("/api/v1/metrics/query"), series_parameters, compare_parameters),
    st.tuples(st.just("/api/v1/metrics/query_range"), series_parameters, step_parameters, compare_parameters),
    st.tuples(st.just("/api/v1/metrics/trend"), series_parameters, step_parameters, trend_parameters),
)


@pytest.mark.slow
@pytest.mark.enumerates
@settings(max_examples=examples(400))
@given(request=requests)
def test_query_has_valid_response_or_error(service, schemas, request):
    path, *parameters = request
    merged = {name: value for part in parameters for name, value in part.items()}

    response = service.response(path, merged, tenant=TENANT)

    assert response.status_code in (200, 400, 404, 422), response.text
    content = json.loads(response.text, parse_constant=pytest.fail)
    if response.status_code == 200:
        schemas[path].validate(content)
    else:
        assert content["detail"]
