"""Shared parts of response models: a base class, instants, and lists with a limit."""

from collections.abc import Sequence
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field, PlainSerializer
from spanhouse_runtime.units import MILLISECOND_NS

Limit = Annotated[int, Field(ge=1, le=10_000, description="Maximum number of results.")]
Time = Annotated[int, PlainSerializer(lambda milliseconds: str(milliseconds * MILLISECOND_NS), return_type=str)]
"""Unix milliseconds in Python, a string of nanoseconds in JSON."""


class Answer(BaseModel):
    """Base of the response models. Numbers that are not finite become null."""

    # Built with the first request, as the models of parameters are.
    model_config = ConfigDict(defer_build=True, from_attributes=True, json_schema_serialization_defaults_required=True)


class ListMeta(Answer):
    """How complete a list is."""

    total: int = Field(description="Number of matching items before the limit.")
    truncated: bool = Field(description="Whether a limit left out results.")


def list_meta(items: Sequence[object], limit: int, *, is_incomplete: bool = False) -> ListMeta:
    return ListMeta(total=len(items), truncated=is_incomplete or len(items) > limit)
