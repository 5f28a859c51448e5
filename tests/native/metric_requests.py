"""Requests with points of all kinds."""

import math
import struct

from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.metrics.v1.metrics_pb2 import (
    Exemplar,
    ExponentialHistogramDataPoint,
    HistogramDataPoint,
    SummaryDataPoint,
)

from tests.support.metrics import counter, exponential_histogram, gauge, histogram, metrics_request, number, summary
from tests.support.spans import SECOND, key_values

HOUR = 3600 * SECOND
Buckets = ExponentialHistogramDataPoint.Buckets
Quantile = SummaryDataPoint.ValueAtQuantile


def complete_request(at):
    """Return a request with valid points, in which every field is set."""
    attributes = {"path": "/é", "port": 80}
    exemplars = [
        Exemplar(time_unix_nano=at, as_int=-3, trace_id=b"t" * 16, filtered_attributes=key_values({"user": "a"})),
        Exemplar(as_double=0.5, span_id=b"s" * 8),
        Exemplar(),
    ]
    common = {"time_unix_nano": at, "start_time_unix_nano": at - SECOND, "attributes": key_values(attributes)}
    totals = {"count": 306, "sum": 1.5, "min": -0.25, "max": 7.0, "exemplars": exemplars}
    buckets = {
        "positive": Buckets(offset=-5, bucket_counts=[1, 0, 300]),
        "negative": Buckets(offset=7, bucket_counts=[1]),
    }
    metrics = [
        gauge("queue", number(0.5, attributes, at=at), number(None, at=at), description="Waiting jobs"),
        counter("hits", number(2**53 + 1, attributes, at=at, started=at - SECOND, exemplars=exemplars)),
        histogram(
            "bounded",
            HistogramDataPoint(**common, **totals, bucket_counts=[1, 5, 300], explicit_bounds=[0.25, 0.5]),
            HistogramDataPoint(time_unix_nano=at, count=2),
        ),
        exponential_histogram(
            "exponential",
            ExponentialHistogramDataPoint(**common, **totals, **buckets, scale=-3, zero_count=4, zero_threshold=1e-9),
            ExponentialHistogramDataPoint(time_unix_nano=at, count=1, flags=1),
        ),
        summary(
            "quantiles", SummaryDataPoint(**common, count=3, sum=6, quantile_values=[Quantile(quantile=1, value=2)])
        ),
    ]
    metrics[0].metadata.extend(key_values({"origin": "test"}))
    return metrics_request({"web": metrics})


def random_request(generator, now):
    """Return a request in which each field may be missing. Its points need not be valid."""
    choice, integer = generator.choice, generator.randint

    def message(**fields):
        return {name: create() for name, create in fields.items() if generator.random() < 0.7}

    def one_of(**fields):
        name = choice(list(fields))
        return {name: fields[name]()}

    def list_of(create, least=0, most=3):
        return lambda: [create() for _ in range(integer(least, most))]

    def text():
        return "".join(generator.choices("ab. \0é😀", k=integer(0, 4)))

    def double():
        return choice([0.0, -0.0, 0.5, math.inf, math.nan, struct.unpack("d", generator.randbytes(8))[0]])

    def count():
        return choice([0, 1, 2**64 - 1, generator.getrandbits(integer(1, 64))])

    def int32():
        return count() % 2**32 - 2**31

    def int64():
        return count() - 2**63

    def identifier():
        return generator.randbytes(choice([0, 1, 8, 16]))

    def scalar():
        types = {"string_value": text, "int_value": int64, "double_value": double, "bytes_value": identifier}
        return one_of(**types, bool_value=lambda: choice([False, True]))

    def value():
        return choice([scalar(), scalar(), {"array_value": message(values=list_of(scalar))}])

    attributes = list_of(lambda: message(key=text, value=value))

    def number_value():
        return choice([{}, {"as_double": double()}, {"as_int": int64()}])

    def exemplar():
        fields = message(filtered_attributes=attributes, time_unix_nano=count, span_id=identifier, trace_id=identifier)
        return fields | number_value()

    def totals():
        return message(count=count, sum=double, min=double, max=double, exemplars=list_of(exemplar))

    def buckets():
        return message(offset=int32, bucket_counts=list_of(count))

    def points(values, **fields):
        def point():
            common = message(attributes=attributes, start_time_unix_nano=count, flags=lambda: integer(0, 3))
            return {"time_unix_nano": integer(now - 30 * HOUR, now + 2 * HOUR)} | common | values()

        return lambda: {"data_points": list_of(point, 1)()} | message(**fields)

    def number_point():
        return number_value() | message(exemplars=list_of(exemplar))

    def histogram_point():
        return totals() | message(bucket_counts=list_of(count), explicit_bounds=list_of(double))

    def exponential_point():
        return totals() | message(scale=int32, zero_count=count, positive=buckets, negative=buckets)

    def summary_point():
        return message(count=count, sum=double, quantile_values=list_of(lambda: message(quantile=double, value=double)))

    def metric():
        temporality = {"aggregation_temporality": lambda: integer(-1, 3)}
        return message(name=text, description=text, unit=text) | one_of(
            gauge=points(number_point),
            sum=points(number_point, **temporality, is_monotonic=lambda: choice([False, True])),
            histogram=points(histogram_point, **temporality),
            exponential_histogram=points(exponential_point, **temporality),
            summary=points(summary_point),
        )

    def scope():
        return {"metrics": list_of(metric, 3, 8)()} | message(scope=lambda: message(name=text, version=text))

    resource = message(resource=lambda: message(attributes=attributes), schema_url=text)
    return ExportMetricsServiceRequest(resource_metrics=[resource | {"scope_metrics": list_of(scope, 1, 2)()}])
