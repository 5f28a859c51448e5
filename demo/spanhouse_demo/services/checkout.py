"""The checkout service of the demo shop, which charges the card for a basket and queues the shipment."""

import logging
import time
import uuid
from functools import cache
from typing import Any

import grpc
import requests
from fastapi import Body, FastAPI, HTTPException
from google.protobuf.struct_pb2 import Struct
from requests.adapters import HTTPAdapter

from spanhouse_demo.balancer import peer
from spanhouse_demo.fault import DELAY_SECONDS, SLOW_CODE, fail_if_faulty
from spanhouse_demo.services.payment import CHARGE_METHOD
from spanhouse_demo.services.shipping import ship
from spanhouse_demo.serving import serve_asgi
from spanhouse_demo.third_party import FRAUD_HOST

TIMEOUT_SECONDS = 10
RESERVATION_ATTEMPTS = 3
REFUSALS = {grpc.StatusCode.FAILED_PRECONDITION: 402, grpc.StatusCode.UNAVAILABLE: 503}
logger = logging.getLogger("shop.checkout")
app = FastAPI(title="checkout")


class LoopbackAdapter(HTTPAdapter):
    """Adapter for `requests` that connects to this machine, because the demo's external host has no DNS record."""

    def build_connection_pool_key_attributes(
        self, request: requests.PreparedRequest, verify: bool | str, cert: Any = None
    ) -> tuple[Any, Any]:
        host, pool = super().build_connection_pool_key_attributes(request, verify, cert)
        return {**host, "host": "127.0.0.1"}, pool


@cache
def outside() -> requests.Session:
    """Return the HTTP session for calls to the external fraud check."""
    session = requests.Session()
    session.mount(f"http://{FRAUD_HOST}", LoopbackAdapter())
    return session


@cache
def bank() -> grpc.UnaryUnaryMultiCallable[Struct, Struct]:
    """Return the payment service's gRPC method, whose address is not known when this module is imported."""
    channel = grpc.insecure_channel(peer("payment"), options=[("grpc.enable_retries", 0)])
    return channel.unary_unary(
        CHARGE_METHOD, request_serializer=Struct.SerializeToString, response_deserializer=Struct.FromString
    )


@app.post("/orders", status_code=201)
def order(visitor: str = Body(), card: str = Body()) -> dict[str, str]:
    """Place an order. Responds with 402 if the card is declined, and with 503 if the bank is unavailable."""
    fail_if_faulty("checkout")
    basket_url = f"http://{peer('cart')}/carts/{visitor}"
    basket: list[dict[str, Any]] = requests.get(basket_url, timeout=TIMEOUT_SECONDS).json()
    reserve_stock()
    check_for_fraud(visitor)
    charge(card, sum(item["price_cents"] for item in basket))
    requests.delete(basket_url, timeout=TIMEOUT_SECONDS)
    order_id = str(uuid.uuid4())
    ship.delay(order_id, basket[0]["product"], len(basket))
    logger.info("placed order %s with %d items", order_id, len(basket), extra={"order.id": order_id})
    return {"order_id": order_id}


def reserve_stock() -> None:
    """Pretend to reserve the products. The retries have no span and no log record, so only stack samples show them."""
    for _ in range(RESERVATION_ATTEMPTS):
        if not SLOW_CODE.is_active:
            return
        time.sleep(DELAY_SECONDS)


def check_for_fraud(visitor: str) -> None:
    """Ask the external fraud check about an order of this visitor. The fraud check approves every order."""
    port = peer(FRAUD_HOST).rpartition(":")[2]
    response = outside().get(f"http://{FRAUD_HOST}:{port}/checks/{visitor}", timeout=TIMEOUT_SECONDS)
    response.raise_for_status()


def charge(card: str, amount_cents: int) -> None:
    """Charge a card through the payment service. Raises HTTPException if the payment fails."""
    request = Struct()
    request.update({"card": card, "amount_cents": amount_cents})
    try:
        bank()(request, timeout=TIMEOUT_SECONDS)
    except grpc.RpcError as error:
        logger.warning("payment of %d cents failed: %s", amount_cents, error.details())
        raise HTTPException(REFUSALS.get(error.code(), 500), error.details()) from error


if __name__ == "__main__":
    serve_asgi(app)
