"""Modified copies of OTLP's protobuf message types, with which protobuf's fast C parser reads a request differently."""

from collections.abc import Callable
from typing import Any

from google.protobuf import descriptor_pool, message_factory
from google.protobuf.descriptor_pb2 import DescriptorProto, FileDescriptorProto
from google.protobuf.message import Message


def create_variant(descriptor: Any, edit: Callable[[DescriptorProto], None]) -> type[Message]:
    """Return a copy of a message type. edit: changes its declaration, and those of all types that it uses."""
    pool = descriptor_pool.DescriptorPool()
    _add_file(pool, descriptor.file, edit, set())
    return message_factory.GetMessageClass(pool.FindMessageTypeByName(descriptor.full_name))


def _add_file(
    pool: descriptor_pool.DescriptorPool, file: Any, edit: Callable[[DescriptorProto], None], file_names: set[str]
) -> None:
    if file.name in file_names:
        return
    file_names.add(file.name)
    for dependency in file.dependencies:
        _add_file(pool, dependency, edit, file_names)
    copy = FileDescriptorProto()
    file.CopyToProto(copy)
    messages = list(copy.message_type)
    while messages:
        message = messages.pop()
        messages += message.nested_type
        edit(message)
    pool.AddSerializedFile(copy.SerializeToString())
