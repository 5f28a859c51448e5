"""The HTTP endpoint for remote write."""

import logging
import re

from spanhouse_collector.admission.request_limiter import RequestSlot
from spanhouse_collector.config import CollectorConfig
from spanhouse_collector.errors import UnsupportedMediaType
from spanhouse_collector.receiver import Receiver, Request
from spanhouse_collector.signals import METRICS
from spanhouse_collector.transports.decompression import decompress_snappy, snappy_size
from spanhouse_collector.transports.otlp_http import PROTOBUF, PlainTextEndpoint, RequestHead
from spanhouse_collector.transports.remote_write.conversion import Conversion
from spanhouse_collector.transports.remote_write.exemplars import WaitingExemplars
from spanhouse_collector.transports.remote_write.families import HelpTexts

logger = logging.getLogger(__name__)

_MESSAGE = "prometheus.WriteRequest"
_MESSAGE_PARAMETER = re.compile(r';\s*proto="?([^";\s]*)', re.IGNORECASE)


class RemoteWriteEndpoint(PlainTextEndpoint):
    """Receives samples from Prometheus."""

    transport = "prometheus"
    item_name = "samples"
    media_types = (PROTOBUF,)

    def __init__(self, receiver: Receiver, config: CollectorConfig) -> None:
        super().__init__(METRICS, receiver, config)
        self._help_texts = HelpTexts()
        self._waiting_exemplars = WaitingExemplars()
        self._has_warned = False

    async def _decode(self, tenant: str, head: RequestHead, body: bytes, slot: RequestSlot) -> Request:
        if (message := _MESSAGE_PARAMETER.search(head.headers["content-type"])) and message[1] != _MESSAGE:
            raise UnsupportedMediaType(f"only remote write 1.0 is supported; set protobuf_message to {_MESSAGE}")
        if head.encoding not in ("", "snappy"):
            raise UnsupportedMediaType(f"content encoding {head.encoding!r:.40} is not supported; allowed: snappy")
        size = snappy_size(body, self._max_body)
        slot.reserve(size)
        request = await self._receiver.executor.run(tenant, size, self._convert, tenant, body)
        slot.reserve(max(0, len(request.body) - size))
        # An error status would make the sender count all samples as failed, and senders ignore the text of a success.
        if request.repairs.count and not self._has_warned:
            self._has_warned = True
            logger.warning(
                "remote write left out %s; samples are stored, and spanhouse_values_changed_total counts further cases",
                request.repairs.example,
            )
        return request

    def _convert(self, tenant: str, body: bytes) -> Request:
        content = decompress_snappy(body)
        conversion = Conversion(tenant, self._help_texts, self._waiting_exemplars, self._config)
        request, omitted = conversion.run(content)
        return Request(METRICS, tenant, self.transport, request, conversion.repairs, omitted, conversion.groups)
