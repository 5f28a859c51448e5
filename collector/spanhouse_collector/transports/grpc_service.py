"""The OTLP/gRPC service for one signal. Messages are parsed by the receiver, as for other transports."""

import asyncio
from urllib.parse import unquote

import grpc
from google.protobuf.any_pb2 import Any
from google.protobuf.duration_pb2 import Duration
from google.rpc.error_details_pb2 import RetryInfo
from google.rpc.status_pb2 import Status
from grpc import aio

from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import ERROR_STATUS, MalformedRequest, PayloadTooLarge, RequestError, RetryableError
from spanhouse_collector.receiver import Receiver, Request
from spanhouse_collector.routing import Router
from spanhouse_collector.signals import OtlpSignal

TRANSPORT = "grpc"
# gRPC cancels a call within milliseconds after it has refused its message.
_CANCELLATION_SECONDS = 1

Context = aio.ServicerContext[bytes, bytes]


class ExportService:
    def __init__(self, signal: OtlpSignal, receiver: Receiver, config: CollectorConfig) -> None:
        self._signal = signal
        self._receiver = receiver
        self._router = Router(receiver, config)

    def handler(self) -> grpc.GenericRpcHandler:
        """Return the handler to register on a gRPC server.

        The method is declared with a stream of messages, which looks the same on the wire for a single message. So a
        call can be refused because of its metadata before the message is read.
        """
        export: grpc.RpcMethodHandler[bytes, bytes] = grpc.stream_unary_rpc_method_handler(self.export)
        return grpc.method_handlers_generic_handler(self._signal.grpc_service, {"Export": export})

    async def export(self, _: object, context: Context) -> bytes:
        """Answer an OTLP/gRPC call. If the request is refused, abort the call with the gRPC status of the error."""
        try:
            return await self._accept(context)
        except Exception as exception:
            error = self._receiver.handle_error(self._signal, TRANSPORT, exception)
        await _abort(context, error)
        raise error

    async def _accept(self, context: Context) -> bytes:
        metadata = reversed(tuple(context.invocation_metadata() or ()))  # the first of equal keys counts
        headers = {name: value for name, value in metadata if isinstance(value, str)}
        peer = unquote(context.peer().partition(":")[2])  # such as ipv6:%5B::1%5D:50000
        admission = await self._receiver.authenticator.admit_data(headers, peer)
        with self._receiver.limiter.slot(admission.tenant, self._signal.share) as slot:
            if admission.has_one_tenant:
                self._receiver.check_rate(self._signal, admission.tenant)
            async with self._receiver.body_timeout(slot):
                body = await context.read()
            if not isinstance(body, bytes):
                raise await self._missing_message_error()
            slot.reserve(len(body))
            result = await self._router.accept(Request(self._signal, admission.tenant, TRANSPORT, body), admission)
            return self._signal.create_response(result).SerializeToString() if result.message else b""

    async def _missing_message_error(self) -> MalformedRequest:
        """Return the error for a call without a message, unless gRPC cancels the call.

        It does so without a reason if the message is larger than `max_body` or the client disconnects.
        """
        try:
            await asyncio.sleep(_CANCELLATION_SECONDS)
        except asyncio.CancelledError:
            error = PayloadTooLarge("the message is larger than max_body, or the client disconnected")
            self._receiver.handle_error(self._signal, TRANSPORT, error)
            raise
        return MalformedRequest("the call has no message")


async def _abort(context: Context, error: RequestError) -> None:
    code = ERROR_STATUS[type(error)].grpc
    if isinstance(error, RetryableError):
        status = Status(code=code.value[0], message=str(error), details=[_retry_info(error)])
        context.set_trailing_metadata((("grpc-status-details-bin", status.SerializeToString()),))
    await context.abort(code, str(error))


def _retry_info(error: RetryableError) -> Any:
    seconds, fraction = divmod(error.retry_after, 1)
    details = Any()
    details.Pack(RetryInfo(retry_delay=Duration(seconds=int(seconds), nanos=int(fraction * 1e9))))
    return details
