"""Delivery of stored batches to the next tier, in order and until they are accepted."""

from __future__ import annotations

import gzip
import logging
from functools import partial

from anyio import to_thread
from spanhouse_alerting.delivery.exchange import run_exchange
from spanhouse_alerting.delivery.http import request
from spanhouse_alerting.files.connections import HttpConfig
from spanhouse_storage.leases import unix_milliseconds

from spanhouse_monitors.upstream.ledger import Ledger
from spanhouse_monitors.upstream.options import UpstreamOptions

logger = logging.getLogger("spanhouse")

_MAX_BATCHES = 100
_HEADERS = {"Content-Type": "application/x-protobuf", "Content-Encoding": "gzip"}


class Delivery:
    """Sends batches. One that is sent again after a lost response or a crash has the same points, which count once."""

    def __init__(self, ledger: Ledger, options: UpstreamOptions) -> None:
        self._ledger = ledger
        self._collectors = options.collectors
        self._config = HttpConfig.model_construct(bearer_token_file=options.key_file)
        self._is_failing = False

    async def send_waiting(self) -> bool:
        """Send some of the waiting batches, and return whether none is left."""
        batches, accepted = await self._ledger.list_waiting(_MAX_BATCHES), []
        collectors = list(self._collectors)
        for batch in batches:
            body = await self._ledger.read_body(batch)
            if body is None or (
                body and not await self._send(await to_thread.run_sync(gzip.compress, body), collectors)
            ):
                break
            accepted.append(batch)
        if accepted:
            await self._ledger.accept(accepted[-1])
        return len(accepted) == len(batches) < _MAX_BATCHES

    async def _send(self, body: bytes, collectors: list[str]) -> bool:
        """Return whether a collector accepts a body. Those that do not are removed, to wait for each only once."""
        errors = []
        while collectors:
            url = collectors[0].removesuffix("/v1/metrics") + "/v1/metrics"
            post = partial(request, url=url, config=self._config, payload=body, headers=_HEADERS)
            attempt = await run_exchange("upstream", post, unix_milliseconds)
            if attempt.is_delivered:
                if self._is_failing:
                    logger.info("%s accepts histograms again", url)
                self._is_failing = False
                return True
            errors.append(f"{collectors.pop(0)}: {attempt.response}")
        if not self._is_failing:
            logger.error("cannot send histograms upstream, they wait in the store: %s", "; ".join(errors))
        self._is_failing = True
        return False
