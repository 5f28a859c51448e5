"""Random plan of the simulated visits to the demo shop. The same seed gives the same visits on every machine."""

import random
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count, islice

from spanhouse_demo.topology import JOURNEYS

# Environment variables that configure the shopper.
RATE_VARIABLE, SEED_VARIABLE, JOURNEYS_VARIABLE = "SHOP_RATE", "SHOP_SEED", "SHOP_JOURNEYS"

# The first visits have each kind with errors once, after this share of them. A service counts as failing from 5 % of
# errors, so the first failed payment must follow 20 orders, and the second one 40. Three in ten visits are orders.
_OPENING_VISITS = 240
_FIRST_ERRORS = {"dead_link": 0.2, "bank_outage": 0.55, "declined_card": 1.0}


@dataclass(frozen=True)
class Visit:
    """A planned visit to the demo shop."""

    number: int  # position in the plan, from 0
    kind: str  # what the visitor does, a key of `JOURNEYS`
    product: int  # id of a product, from 1 to 24


def visits(seed: int, journeys: int | None = None) -> Iterator[Visit]:
    """Yield random visits to the demo shop, without end unless `journeys` limits their number.

    The first ones include each kind of visit, so that short runs cause all kinds of calls between services.
    """
    source = random.Random(seed)  # repeatable, not for secrets
    opening = _plan_opening(source, min(journeys or _OPENING_VISITS, _OPENING_VISITS))
    for number in islice(count(), journeys):
        kind = opening[number] if number < len(opening) else _choose_kind(source, list(JOURNEYS))
        yield Visit(number, kind, source.randint(1, 24))


def _plan_opening(source: random.Random, length: int) -> list[str]:
    successful_kinds = [kind for kind in JOURNEYS if kind not in _FIRST_ERRORS]
    opening = source.sample(successful_kinds, len(successful_kinds))
    opening += [_choose_kind(source, successful_kinds) for _ in range(length - len(JOURNEYS))]
    for kind, share in _FIRST_ERRORS.items():
        opening.insert(round(share * len(opening)), kind)
    return opening


def _choose_kind(source: random.Random, kinds: list[str]) -> str:
    return source.choices(kinds, [JOURNEYS[kind].weight for kind in kinds])[0]
