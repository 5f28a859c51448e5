"""Delivery of stored batches to the upstream tier, in order and until they are accepted or refused as invalid."""

import gzip
import logging
from functools import partial

from anyio import to_thread
from spanhouse_alerting.delivery.exchange import run_exchange
from spanhouse_alerting.delivery.http import request
from spanhouse_alerting.files.connections import HttpConfig
from spanhouse_alerting.records.notification import Attempt
from spanhouse_runtime.units import unix_milliseconds

from spanhouse_monitors.upstream.ledger import Ledger
from spanhouse_monitors.upstream.options import UpstreamOptions
from spanhouse_monitors.upstream.rollups import halve_request

logger = logging.getLogger("spanhouse")

_MAX_BATCHES = 100
_TOO_LARGE = "413"
_ABOUT_THE_BODY = ("400", _TOO_LARGE, "422")
_HEADERS = {"Content-Type": "application/x-protobuf", "Content-Encoding": "gzip"}


class Delivery:
    """Sends batches. One that is sent again after a lost response or a crash has the same points, which count once."""

    def __init__(self, ledger: Ledger, options: UpstreamOptions) -> None:
        self._ledger = ledger
        self._collectors = options.collectors
        self._config = HttpConfig.model_construct(bearer_token_file=options.key_file, follow_redirects=False)
        self._is_failing = False

    async def send_waiting(self) -> bool:
        """Send some of the waiting batches, and return whether none is left."""
        batches, accepted = await self._ledger.list_waiting(_MAX_BATCHES), []
        collectors = list(self._collectors)
        for batch in batches:
            body = await self._ledger.read_body(batch)
            if body is None or (body and not await self._send(body, collectors)):
                break
            accepted.append(batch)
        if accepted:
            await self._ledger.accept(accepted[-1])
        return len(accepted) == len(batches) < _MAX_BATCHES

    async def _send(self, body: bytes, collectors: list[str]) -> bool:
        """Return whether a body is done with. Collectors that fail are removed, to wait for each only once."""
        errors = []
        while collectors:
            url = collectors[0].removesuffix("/v1/metrics") + "/v1/metrics"
            attempt = await self._post(url, body)
            if attempt.is_delivered:
                if self._is_failing:
                    logger.info("%s accepts histograms again", url)
                self._is_failing = False
                return True
            status = attempt.response[:3]
            # Proxies also send these statuses for a wrong scheme or certificate, and then for any request.
            if status in _ABOUT_THE_BODY and (await self._post(url, b"")).is_delivered:
                if status == _TOO_LARGE and (halves := await to_thread.run_sync(halve_request, body)):
                    return await self._send(halves[0], collectors) and await self._send(halves[1], collectors)
                logger.error("%s refuses a request with histograms, dropping it: %s", url, attempt.response)
                return True
            errors.append(f"{collectors.pop(0)}: {attempt.response}")
        if not self._is_failing:
            logger.error("cannot send histograms upstream, they wait in the store: %s", "; ".join(errors))
        self._is_failing = True
        return False

    async def _post(self, url: str, body: bytes) -> Attempt:
        payload = await to_thread.run_sync(gzip.compress, body)
        post = partial(request, url=url, config=self._config, payload=payload, headers=_HEADERS)
        return await run_exchange("upstream", lambda exchange: post(exchange).status, unix_milliseconds)
