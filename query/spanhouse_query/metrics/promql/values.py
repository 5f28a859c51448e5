"""The types of values that PromQL expressions have, which are scalars, strings and vectors."""

from dataclasses import dataclass

import numpy as np

from spanhouse_query.metrics.series import Matrix
from spanhouse_query.metrics.series.arrays import Floats


@dataclass(frozen=True, slots=True)
class Scalar:
    """A PromQL scalar, which has one number for each time step."""

    values: Floats

    @classmethod
    def constant(cls, value: float, steps: int) -> Scalar:
        return cls(np.full(steps, value))


@dataclass(frozen=True, slots=True)
class String:
    text: str


type Value = Scalar | String | Matrix
