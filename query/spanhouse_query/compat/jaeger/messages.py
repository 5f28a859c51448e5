"""Protobuf messages of the gRPC service `jaeger.api_v3.QueryService`, with the field numbers of jaeger-idl 0.14."""

from typing import Any

from google.protobuf import descriptor_pool, duration_pb2, message_factory, timestamp_pb2
from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto
from opentelemetry.proto.trace.v1 import trace_pb2

PACKAGE = "jaeger.api_v3"
SERVICE = f"{PACKAGE}.QueryService"

_TIME = ".google.protobuf.Timestamp"
_DURATION = ".google.protobuf.Duration"
_TRACES = ".opentelemetry.proto.trace.v1.TracesData"
# Fields by name, numbered from 1 in this order: a scalar type, the name of a message, a list of either, or a map.
_MESSAGES: dict[str, dict[str, str]] = {
    "GetTraceRequest": {"trace_id": "string", "start_time": _TIME, "end_time": _TIME, "raw_traces": "bool"},
    "TraceQueryParameters": {
        "service_name": "string",
        "operation_name": "string",
        "attributes": "map",
        "start_time_min": _TIME,
        "start_time_max": _TIME,
        "duration_min": _DURATION,
        "duration_max": _DURATION,
        "search_depth": "int32",
        "raw_traces": "bool",
    },
    "FindTracesRequest": {"query": "TraceQueryParameters"},
    "GetServicesRequest": {},
    "GetServicesResponse": {"services": "list string"},
    "GetOperationsRequest": {"service": "string", "span_kind": "string"},
    "Operation": {"name": "string", "span_kind": "string"},
    "GetOperationsResponse": {"operations": "list Operation"},
    "GetDependenciesRequest": {"start_time": _TIME, "end_time": _TIME},
    "Dependency": {"parent": "string", "child": "string", "call_count": "uint64"},
    "DependenciesResponse": {"dependencies": "list Dependency"},
    "ServiceSummary": {"name": "string", "span_count": "int32", "error_span_count": "int32"},
    "TraceSummary": {
        "trace_id": "string",
        "root_service_name": "string",
        "root_operation_name": "string",
        "min_start_time_unix_nano": "fixed64",
        "max_end_time_unix_nano": "fixed64",
        "span_count": "int32",
        "error_span_count": "int32",
        "orphan_span_count": "int32",
        "services": "list ServiceSummary",
    },
    "FindTraceSummariesRequest": {"query": "TraceQueryParameters"},
    "FindTraceSummariesResponse": {"summaries": "list TraceSummary", "next_page_token": "string"},
}
# Types of request and response by method.
_METHODS = {
    "GetTrace": ("GetTraceRequest", _TRACES),
    "FindTraces": ("FindTracesRequest", _TRACES),
    "GetServices": ("GetServicesRequest", "GetServicesResponse"),
    "GetOperations": ("GetOperationsRequest", "GetOperationsResponse"),
    "GetDependencies": ("GetDependenciesRequest", "DependenciesResponse"),
    "FindTraceSummaries": ("FindTraceSummariesRequest", "FindTraceSummariesResponse"),
}
STREAMING = ("GetTrace", "FindTraces", "FindTraceSummaries")
_SCALARS = {
    "string": FieldDescriptorProto.TYPE_STRING,
    "bool": FieldDescriptorProto.TYPE_BOOL,
    "int32": FieldDescriptorProto.TYPE_INT32,
    "uint64": FieldDescriptorProto.TYPE_UINT64,
    "fixed64": FieldDescriptorProto.TYPE_FIXED64,
}


def _file_descriptor() -> FileDescriptorProto:
    """Build the protobuf descriptor of Jaeger's .proto file, which is not published as a Python package."""
    file = FileDescriptorProto(name="jaeger/api_v3/query_service.proto", package=PACKAGE, syntax="proto3")
    file.dependency.extend(module.DESCRIPTOR.name for module in (trace_pb2, timestamp_pb2, duration_pb2))
    file.message_type.extend(_message(name, fields) for name, fields in _MESSAGES.items())
    service = file.service.add(name="QueryService")
    for name, (request, response) in _METHODS.items():
        service.method.add(
            name=name,
            input_type=_full_name(request),
            output_type=_full_name(response),
            server_streaming=name in STREAMING,
        )
    return file


def _message(name: str, fields: dict[str, str]) -> DescriptorProto:
    message = DescriptorProto(name=name)
    for number, (field, kind) in enumerate(fields.items(), 1):
        if kind == "map":
            entry = message.nested_type.add(name=f"{field.capitalize()}Entry")
            entry.field.extend([_field("key", 1, "string"), _field("value", 2, "string")])
            entry.options.map_entry = True
            kind = f"list {_full_name(name)}.{entry.name}"
        message.field.append(_field(field, number, kind))
    return message


def _field(name: str, number: int, kind: str) -> FieldDescriptorProto:
    is_list, kind = kind.startswith("list "), kind.removeprefix("list ")
    label = FieldDescriptorProto.LABEL_REPEATED if is_list else FieldDescriptorProto.LABEL_OPTIONAL
    if kind in _SCALARS:
        return FieldDescriptorProto(name=name, number=number, label=label, type=_SCALARS[kind])
    message = FieldDescriptorProto.TYPE_MESSAGE
    return FieldDescriptorProto(name=name, number=number, label=label, type=message, type_name=_full_name(kind))


def _full_name(name: str) -> str:
    return name if name.startswith(".") else f".{PACKAGE}.{name}"


_POOL = descriptor_pool.Default()
_POOL.AddSerializedFile(_file_descriptor().SerializeToString())


def message_type(name: str) -> Any:
    """Return the Python class of a protobuf message in Jaeger's gRPC API. name: its name without the package."""
    return message_factory.GetMessageClass(_POOL.FindMessageTypeByName(f"{PACKAGE}.{name}"))
