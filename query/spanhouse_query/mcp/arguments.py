"""The arguments that tools share."""

from typing import Annotated

from pydantic import ConfigDict, Field, WithJsonSchema

from spanhouse_query.http_api.parameters import Instant, Parameters, RangeParameters
from spanhouse_query.mcp.text import Json, period

MIN_CHARS, MAX_CHARS = 2000, 40_000
SPAN_FILTER = (
    'Filter on spans. Examples: `service = "cart" and status = error`, `duration > 500ms`, '
    "`http.response.status_code >= 500`"
)

Time = Annotated[Instant, WithJsonSchema({"type": "string"})]
"""The instructions describe the formats once for all tools."""


class Arguments(Parameters):
    model_config = ConfigDict(coerce_numbers_to_str=True)  # models send Unix times and order numbers without quotes

    max_chars: int = Field(8000, ge=MIN_CHARS, le=MAX_CHARS)


class RangeArguments(Arguments, RangeParameters):
    from_: Time = Field("now-1h", alias="from", validate_default=True)
    to: Time = Field("now", validate_default=True)

    @property
    def bounds(self) -> dict[str, str]:
        """The range as parameters of operations and pages, in Unix seconds."""
        times = {"from": self.range.start, "to": self.range.end}
        return {name: f"{time // 10**9}.{time // 10**6 % 1000:03}" for name, time in times.items()}

    def describe(self, answer: Json | None = None) -> str:
        """Return the range that an operation has read, as text."""
        effective = answer["meta"].get("effective") if answer else None
        return period(effective or {"from": self.range.start, "to": self.range.end})


class EnvironmentArguments(RangeArguments):
    environment: str = ""

    @property
    def bounds(self) -> dict[str, str]:
        return super().bounds | {"environment": self.environment}
