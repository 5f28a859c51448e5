"""The protobuf messages within a `prometheus.WriteRequest`, which are not published as a Python package."""

import struct
from typing import Any

from google.protobuf import descriptor_pool, message_factory
from google.protobuf.descriptor_pb2 import FieldDescriptorProto as Field
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from opentelemetry.proto.metrics.v1 import metrics_pb2 as otlp

SERIES_TAG, METADATA_TAG = 0x0A, 0x1A
SERIES_TAG_OF_VERSION_2 = 0x2A
MAX_TIMESTAMP = 2**63 // 10**6
TIME_AND_VALUE = struct.Struct("<BQBQ")
"""A sample as two fields of an OTLP data point, each with its tag."""
STALE_MARKER = 0x7FF0000000000002
NO_VALUE = otlp.NumberDataPoint(flags=otlp.DATA_POINT_FLAGS_NO_RECORDED_VALUE_MASK).SerializeToString()
"""The field that follows a stale marker in an OTLP data point."""

_POOL = descriptor_pool.DescriptorPool()


def declare(name: str, *fields: Field) -> Any:
    """Return the class of a new message type."""
    file = FileDescriptorProto(name=name, syntax="proto3")
    file.dependency.extend(field.type_name for field in fields if field.type_name)
    file.message_type.add(name=name, field=fields)
    _POOL.AddSerializedFile(file.SerializeToString())
    return message_factory.GetMessageClass(_POOL.FindMessageTypeByName(name))


Label = declare(
    "Label",
    Field(name="name", number=1, type=Field.TYPE_STRING),
    Field(name="value", number=2, type=Field.TYPE_STRING),
)
# The value is a double. Only its bits distinguish a stale marker from another NaN.
Sample = declare(
    "Sample",
    Field(name="bits", number=1, type=Field.TYPE_FIXED64),
    Field(name="timestamp", number=2, type=Field.TYPE_INT64),
)
Exemplar = declare(
    "Exemplar",
    Field(name="labels", number=1, type=Field.TYPE_MESSAGE, type_name="Label", label=Field.LABEL_REPEATED),
    Field(name="value", number=2, type=Field.TYPE_DOUBLE),
    Field(name="timestamp", number=3, type=Field.TYPE_INT64),
)
# Labels stay encoded, so that equal ones are converted once.
TimeSeries = declare(
    "TimeSeries",
    Field(name="labels", number=1, type=Field.TYPE_BYTES, label=Field.LABEL_REPEATED),
    Field(name="samples", number=2, type=Field.TYPE_MESSAGE, type_name="Sample", label=Field.LABEL_REPEATED),
    Field(name="exemplars", number=3, type=Field.TYPE_BYTES, label=Field.LABEL_REPEATED),
    Field(name="histograms", number=4, type=Field.TYPE_BYTES, label=Field.LABEL_REPEATED),
)
MetricMetadata = declare(
    "MetricMetadata",
    Field(name="family", number=2, type=Field.TYPE_BYTES),
    Field(name="help", number=4, type=Field.TYPE_BYTES),
)
