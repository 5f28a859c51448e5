"""The parameters and the response of Loki's API."""

from typing import Annotated, Any, Literal, Self

from pydantic import BaseModel, BeforeValidator, Field, model_validator
from pydantic_core import PydanticCustomError

from spanhouse_query.compat.tempo.parameters import SinceParameters, Step
from spanhouse_query.http_api.parameters import Instant, Parameters
from spanhouse_query.logs.records import RecordLimit

_PARTS_OF_STORAGE = ("shards", "storeChunks")
_QUERY = Field(description="LogQL.", examples=['sum by (level) (count_over_time({service_name="cart"}[5m]))'])


class LokiRange(SinceParameters):
    unsupported = _PARTS_OF_STORAGE

    @model_validator(mode="after")
    def _check_order(self) -> Self:
        if self.range.start > self.range.end:
            raise PydanticCustomError("range", "start must not be after end", {"parameter": "start"})
        return self


class LokiRangeParameters(LokiRange):
    query: str = _QUERY
    limit: RecordLimit = 100
    direction: Annotated[Literal["backward", "forward"], BeforeValidator(str.lower)] = Field(
        "backward", description="Whether the newest or the oldest records are returned."
    )
    step: Step | None = Field(None, description="Distance between points: a duration, or seconds.")
    interval: Step | None = Field(None, description="Least time between the records of a list: a duration, or seconds.")


class LokiInstantParameters(Parameters):
    unsupported = _PARTS_OF_STORAGE

    query: str = _QUERY
    time: Instant = Field("now", validate_default=True, description="End of the ranges in brackets.")


class LokiLabelsParameters(LokiRange):
    query: str = Field("{}", description="Only of the records that this LogQL selects.")


class LokiValuesParameters(LokiLabelsParameters):
    name: str = Field(description="Name of the label.")


class LokiSeriesParameters(LokiRange):
    match: list[str] = Field(["{}"], alias="match[]", max_length=20, description="Selectors, of which one must match.")


class LokiAnswer(BaseModel):
    """A response of Loki's API."""

    status: Literal["success"] = "success"
    data: dict[str, Any] | list[str] | list[dict[str, str]] = Field(
        description="`resultType` and `result` of a query, names or values of labels, or the labels of streams."
    )
    warnings: list[str] = Field(default=[], description="Why the result may be incomplete or unexpected.")
