"""How responses describe damaged files of the store."""

from collections.abc import Sequence

from pydantic import BaseModel, Field
from spanhouse_runtime.units import SECOND_NS
from spanhouse_storage.damage.parts import Damage, State, format_time_range, join_time_ranges


class _DamagedRange(BaseModel):
    from_: str | None = Field(alias="from", description="Nanoseconds since 1970; null if it can be any time.")
    to: str | None = Field(description="End of the affected time, in the format of `from`.")
    message: str = Field(description="The damage as text for people.")


class DamagedPart(_DamagedRange):
    """A damaged part of a table, with the times of its rows."""

    table: str
    part: str
    state: State = Field(description="`replaced` means that other parts have its rows, so nothing is lost.")
    rows: int | None = Field(description="Null if unknown.")


class DamagedData(_DamagedRange):
    """The tables and times of which rows may be missing. They can belong to any tenant."""

    tables: list[str] = Field(description="Names of the tables with damaged parts.")


def describe_part(damage: Damage) -> DamagedPart:
    part = damage.part
    fields = {"table": part.table, "part": part.name, "state": damage.state, "rows": part.rows or None}
    return DamagedPart.model_validate({**fields, **_format_range(part.time_range), "message": str(damage)})


def summarize_damage(entries: Sequence[Damage]) -> DamagedData | None:
    if not (losses := [damage.part for damage in entries if damage.is_loss]):
        return None
    time_range = join_time_ranges(losses)
    times = f" from {format_time_range(time_range)}" if time_range else ""
    message = f"Stored data{times} is damaged or missing, so results may be incomplete."
    tables = sorted({part.table for part in losses})
    return DamagedData.model_validate({"tables": tables, **_format_range(time_range), "message": message})


def _format_range(time_range: tuple[int, int] | None) -> dict[str, str | None]:
    if time_range is None:
        return {"from": None, "to": None}
    return {"from": str(time_range[0] * SECOND_NS), "to": str((time_range[1] + 1) * SECOND_NS)}
