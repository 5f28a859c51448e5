"""Sampling strategies for clients of Jaeger's remote sampling.

A file tells each service how many of its traces to keep. Responses are the JSON form of `SamplingStrategyResponse`
(jaeger-idl, api_v2/sampling.proto).
"""

import json
from collections import Counter
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field, field_validator, model_validator
from spanhouse_runtime.config_file import Keys, read_document
from spanhouse_runtime.reloadable_file import ReloadableFile

_Probability = Annotated[float, Field(ge=0, le=1)]
_PerSecond = Annotated[float, Field(ge=0, allow_inf_nan=False)]
_MAX_PER_SECOND = 2**31 - 1  # an int32 in the response


class _Operation(Keys):
    operation: str
    type: Literal["probabilistic"] = "probabilistic"
    param: _Probability


class _Strategy(Keys):
    """Tells a service how many of its traces to keep. lower_bound, upper_bound: per second of each operation."""

    type: Literal["probabilistic", "ratelimiting"]
    param: _PerSecond  # a probability, or traces per second
    operation_strategies: tuple[_Operation, ...] = ()
    lower_bound: _PerSecond = 0
    upper_bound: _PerSecond = 0

    @model_validator(mode="after")
    def _check_type(self) -> _Strategy:
        if self.type == "probabilistic":
            if self.param > 1:
                raise ValueError("param of a probabilistic strategy must be from 0 to 1")
        elif self.param != int(self.param) or self.param > _MAX_PER_SECOND:
            raise ValueError("param of a ratelimiting strategy must be a whole number of traces per second")
        elif self.operation_strategies or self.lower_bound or self.upper_bound:
            raise ValueError("a ratelimiting strategy cannot have bounds or operation_strategies")
        return self

    def response(self) -> dict[str, Any]:
        if self.type == "ratelimiting":
            limit = {"maxTracesPerSecond": int(self.param)}
            return {"strategyType": "RATE_LIMITING", "rateLimitingSampling": limit}
        response: dict[str, Any] = {
            "strategyType": "PROBABILISTIC",
            "probabilisticSampling": {"samplingRate": self.param},
        }
        if self.operation_strategies or self.lower_bound or self.upper_bound:
            response["operationSampling"] = {
                "defaultSamplingProbability": self.param,
                "defaultLowerBoundTracesPerSecond": self.lower_bound,
                "perOperationStrategies": [
                    {"operation": strategy.operation, "probabilisticSampling": {"samplingRate": strategy.param}}
                    for strategy in self.operation_strategies
                ],
                **({"defaultUpperBoundTracesPerSecond": self.upper_bound} if self.upper_bound else {}),
            }
        return response


class _ServiceStrategy(_Strategy):
    service: str


class _Strategies(Keys):
    default_strategy: _Strategy
    service_strategies: tuple[_ServiceStrategy, ...] = ()

    @field_validator("service_strategies")
    @classmethod
    def _check_duplicates(cls, strategies: tuple[_ServiceStrategy, ...]) -> tuple[_ServiceStrategy, ...]:
        for name, count in Counter(strategy.service for strategy in strategies).items():
            if count > 1:
                raise ValueError(f"duplicate service {name!r}")
        return strategies


class SamplingFile(ReloadableFile):
    """The sampling strategies of a file. The constructor raises InvalidFile."""

    def __init__(self, path: Path) -> None:
        super().__init__("sampling_file", [path])

    def response(self, service: str) -> bytes:
        """Return the sampling strategy of a service in JSON, the default one if the file does not list the service."""
        return self._responses.get(service, self._default_response)

    def _load(self) -> dict[str, object]:
        strategies = read_document(self._paths[0], _Strategies)
        self._default_response = _encode(strategies.default_strategy)
        self._responses = {strategy.service: _encode(strategy) for strategy in strategies.service_strategies}
        return {"services": len(self._responses)}


def _encode(strategy: _Strategy) -> bytes:
    return json.dumps(strategy.response()).encode()
