"""The services of the demo shop and the calls between them, with which tests compare the service map.

`SERVICES` are the programs. `JOURNEYS` are the kinds of simulated visits, with the number of calls that each causes.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Literal

from spanhouse_demo.third_party import FRAUD_HOST

type Connection = Literal["rpc", "messaging", "database", "external"]
type Protocol = Literal["grpc", "http/protobuf"]
SHOPPER = "shopper"
QUEUE = "shipments"


@dataclass(frozen=True)
class Service:
    """A service of the demo shop, run as `python -m spanhouse_demo.services.<name>`."""

    name: str
    about: str
    protocol: Protocol
    # OpenTelemetry's other instrumentations are disabled, because some would record a call twice.
    instrumentations: tuple[str, ...]
    gzip: bool = False


@dataclass(frozen=True)
class Instance:
    """A process of a service. The first instance has the name of the service."""

    name: str
    service: str
    zone: str = "zone-a"
    version_suffix: str = ""


@dataclass(frozen=True)
class Edge:
    """An edge of the service map: calls from a client to a server, a database or an external host.

    A message queue has one edge from the sender and one to the receiver.
    """

    client: str
    server: str
    connection: Connection = "rpc"


@dataclass(frozen=True)
class Journey:
    """A kind of simulated visit to the demo shop, such as ordering a product."""

    weight: int  # how often it happens, relative to other kinds
    calls: Counter[Edge]  # number of calls that it causes on each edge of the service map


SERVICES = (
    Service("storefront", "Flask: pages with data of the other services", "grpc", ("flask", "requests", "threading")),
    Service(
        "catalog",
        "FastAPI with SQLite; wildcard search is slow",
        "http/protobuf",
        ("fastapi", "sqlite3", "system_metrics"),
    ),
    Service("cart", "Starlette: baskets with prices from the catalog", "grpc", ("starlette", "httpx2"), gzip=True),
    Service(
        "checkout",
        "FastAPI: checks for fraud, pays over gRPC, queues the shipment",
        "http/protobuf",
        ("fastapi", "requests", "grpc_client", "celery"),
        gzip=True,
    ),
    Service("payment", "gRPC: declines some cards and sometimes fails", "grpc", ("grpc_server",)),
    Service("shipping", "Celery: worker that reserves the stock", "http/protobuf", ("celery", "requests")),
    Service(SHOPPER, "customers with constant traffic", "http/protobuf", ("requests",), gzip=True),
)
# Further instances, which only some faults need.
SECOND_CATALOG = Instance("catalog-2", "catalog", zone="zone-b")
CANARY = Instance("checkout-2", "checkout", version_suffix="-canary")

SHOPPER_STOREFRONT = Edge(SHOPPER, "storefront")
STOREFRONT_CATALOG = Edge("storefront", "catalog")
STOREFRONT_CART = Edge("storefront", "cart")
STOREFRONT_CHECKOUT = Edge("storefront", "checkout")
CART_CATALOG = Edge("cart", "catalog")
CHECKOUT_CART = Edge("checkout", "cart")
CHECKOUT_PAYMENT = Edge("checkout", "payment")
CHECKOUT_FRAUD = Edge("checkout", FRAUD_HOST, "external")
CHECKOUT_QUEUE = Edge("checkout", QUEUE, "messaging")
QUEUE_SHIPPING = Edge(QUEUE, "shipping", "messaging")
SHIPPING_CATALOG = Edge("shipping", "catalog")
CATALOG_SQLITE = Edge("catalog", "sqlite", "database")

# Calls that follow from each request of a customer.
_HOME = Counter({SHOPPER_STOREFRONT: 1, STOREFRONT_CATALOG: 2, STOREFRONT_CART: 1, CATALOG_SQLITE: 2})
_PRODUCT = Counter({SHOPPER_STOREFRONT: 1, STOREFRONT_CATALOG: 1, CATALOG_SQLITE: 1})
_SEARCH = Counter({SHOPPER_STOREFRONT: 1, STOREFRONT_CATALOG: 1, CATALOG_SQLITE: 1})
_ADD_TO_CART = Counter({SHOPPER_STOREFRONT: 1, STOREFRONT_CART: 1, CART_CATALOG: 1, CATALOG_SQLITE: 1})
_REFUSED_ORDER = Counter(
    {SHOPPER_STOREFRONT: 1, STOREFRONT_CHECKOUT: 1, CHECKOUT_CART: 1, CHECKOUT_FRAUD: 1, CHECKOUT_PAYMENT: 1}
)
# After the payment, the basket is emptied, the shipment is queued, and the stock is reserved: a read and a write.
_ORDER = _REFUSED_ORDER + Counter(
    {CHECKOUT_CART: 1, CHECKOUT_QUEUE: 1, QUEUE_SHIPPING: 1, SHIPPING_CATALOG: 1, CATALOG_SQLITE: 2}
)

_SHOPPING = _HOME + _PRODUCT + _ADD_TO_CART + _ADD_TO_CART
# Callers count dead links and declined cards as errors too. Together, errors stay far below the 5 % of "failing".
JOURNEYS: Mapping[str, Journey] = {
    "browse": Journey(380, _HOME + _PRODUCT),
    "search": Journey(275, _SEARCH + _PRODUCT),
    "deep_search": Journey(30, _SEARCH),
    "dead_link": Journey(12, _PRODUCT),
    "order": Journey(300, _SHOPPING + _ORDER),
    "declined_card": Journey(2, _SHOPPING + _REFUSED_ORDER),
    "bank_outage": Journey(1, _SHOPPING + _REFUSED_ORDER),
}


def expected_calls(kinds: Iterable[str]) -> Counter[Edge]:
    """Return how many calls on each edge of the service map are caused by visits of these kinds, such as "order"."""
    calls: Counter[Edge] = Counter()
    for kind in kinds:
        calls.update(JOURNEYS[kind].calls)
    return calls
