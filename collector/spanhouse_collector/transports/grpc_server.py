"""The collector's gRPC server, with the OTLP services, the standard health service, and reflection."""

from collections.abc import Callable

import grpc
from grpc import aio
from grpc_health.v1 import health, health_pb2, health_pb2_grpc
from grpc_reflection.v1alpha import reflection
from spanhouse_runtime.units import SECOND_MS

from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.receiver import Receiver
from spanhouse_collector.signals import SIGNALS
from spanhouse_collector.transports import unix_socket
from spanhouse_collector.transports.grpc_service import ExportService

# The request limiter does not see data that arrives before a call is accepted.
_STREAMS_PER_CONNECTION = 8
_OTLP_SERVICES = tuple(signal.grpc_service for signal in SIGNALS.values())


class GrpcServer:
    """The gRPC server of a collector. After `start`, `addresses` has the actual ports.

    credentials: None disables TLS. Unix sockets in `further_otlp_grpc` never use it.
    """

    def __init__(
        self, config: CollectorConfig, receiver: Receiver, credentials: grpc.ServerCredentials | None = None
    ) -> None:
        self.addresses = [config.otlp_grpc, *config.further_otlp_grpc]
        self._credentials = credentials
        self._socket_removers: list[Callable[[], None]] = []
        self._health = health.aio.HealthServicer()
        self._server = aio.server(options=_channel_options(config))
        handlers = tuple(ExportService(signal, receiver, config).handler() for signal in SIGNALS.values())
        self._server.add_generic_rpc_handlers(handlers)
        health_pb2_grpc.add_HealthServicer_to_server(self._health, self._server)
        services = (*_OTLP_SERVICES, health.SERVICE_NAME, reflection.SERVICE_NAME)
        reflection.enable_server_reflection(services, self._server)

    async def start(self) -> None:
        """Bind the configured addresses and start to answer calls. Raises OSError."""
        for index, address in enumerate(self.addresses):
            is_further_socket = index > 0 and address.startswith(unix_socket.PREFIX)
            try:
                self.addresses[index] = self._bind(address, None if is_further_socket else self._credentials)
            except (OSError, RuntimeError) as error:
                raise OSError(f"cannot listen on {address} for OTLP/gRPC: {error}") from error
        for service in _OTLP_SERVICES:
            await self._health.set(service, health_pb2.HealthCheckResponse.SERVING)
        await self._server.start()

    async def drain(self) -> None:
        """Report NOT_SERVING to health checks, so that clients move to another server. Calls are still answered."""
        await self._health.enter_graceful_shutdown()

    async def stop(self, grace: float) -> None:
        """Refuse new gRPC calls, and cancel running ones after `grace` seconds."""
        await self.drain()
        await self._server.stop(grace)
        for remove_socket in self._socket_removers:
            remove_socket()

    def _bind(self, address: str, credentials: grpc.ServerCredentials | None) -> str:
        """Listen on an address, and return it with its actual port."""
        path = unix_socket.parse_address(address)
        if path is not None:
            unix_socket.remove_stale(path)
        if credentials is None:
            port = self._server.add_insecure_port(address)
        else:
            port = self._server.add_secure_port(address, credentials)
        if path is None:
            return f"{address.rpartition(':')[0]}:{port}"
        unix_socket.set_permissions(path)
        self._socket_removers.append(unix_socket.remover(path))
        return address


def _channel_options(config: CollectorConfig) -> tuple[tuple[str, int], ...]:
    """Return the gRPC server's channel arguments (grpc_types.h).

    `maximum_concurrent_rpcs` is not used, because exporters do not retry its RESOURCE_EXHAUSTED. Idle connections are
    pinged every minute, so that those of lost clients are closed. Clients may ping every ten seconds: gRPC closes
    connections that ping more often than the limit, so the limit is well below.
    """
    max_age = config.grpc_max_connection_age
    return (
        ("grpc.max_receive_message_length", config.max_body),
        ("grpc.max_concurrent_streams", _STREAMS_PER_CONNECTION),
        ("grpc.so_reuseport", 0),
        ("grpc.enable_channelz", 0),
        ("grpc.keepalive_time_ms", 60 * SECOND_MS),
        ("grpc.keepalive_timeout_ms", 20 * SECOND_MS),
        ("grpc.keepalive_permit_without_calls", 1),
        ("grpc.http2.min_ping_interval_without_data_ms", 5 * SECOND_MS),
        *(() if max_age is None else (("grpc.max_connection_age_ms", round(max_age * SECOND_MS)),)),
        ("grpc.max_connection_age_grace_ms", 10 * SECOND_MS),
    )
