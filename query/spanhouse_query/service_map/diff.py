"""Endpoint that compares the service maps of two time ranges."""

from dataclasses import dataclass
from functools import partial
from typing import Literal

import numpy as np
from numpy.typing import NDArray
from pydantic import BaseModel, Field, model_validator
from pydantic_core import PydanticCustomError
from spanhouse_calls.edges import EdgeKey
from spanhouse_runtime.units import MINUTE_NS, SECOND_NS

from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import Instant
from spanhouse_query.service_map.answer import Edge
from spanhouse_query.service_map.changes import Change, EdgeSample, find_changes
from spanhouse_query.service_map.edges import MapEdges, align_window
from spanhouse_query.service_map.scope import SidecarParameters
from spanhouse_query.service_map.selection import parse_selection, read_map_edges
from spanhouse_query.service_map.selection_sample import read_in_time
from spanhouse_query.service_map.service_map import build_edges
from spanhouse_query.service_map.versions import ServiceVersions, Versions, read_versions, versions_of
from spanhouse_query.services.percentiles import percentile_intervals
from spanhouse_query.store_access.reader import Meta, RangeAnswer, Sampling, format_range
from spanhouse_query.store_access.time_range import TimeRange


class DiffParameters(SidecarParameters):
    """Parameters of the comparison. `from` and `to` are the later window."""

    always_compares = True

    base_from: Instant | None = Field(
        None, description="Start of the earlier window; by default it has the length of the later one."
    )
    base_to: Instant | None = Field(
        None, description="End of the earlier window (exclusive); by default the start of the later one."
    )
    min_calls: int = Field(
        20, ge=1, description="Number of stored calls that an edge needs in each window to be compared."
    )
    q: str | None = Field(
        None,
        description="Compare only traces with a span in the window that matches this filter. Calls are matched for "
        "each request.",
    )

    @model_validator(mode="after")
    def _windows_apart(self) -> DiffParameters:
        if self.base_to is not None and self.base_to > self.from_:
            raise PydanticCustomError("base_to", "base_to must not be later than from", {"parameter": "base_to"})
        if self.base.start >= self.base.end:
            raise PydanticCustomError(
                "base_from", "base_from must be earlier than the window's end", {"parameter": "base_from"}
            )
        return self

    @property
    def base(self) -> TimeRange:
        """The earlier of the two compared time ranges."""
        end = self.from_ if self.base_to is None else self.base_to
        length = self.to - self.from_
        return TimeRange(max(0, end - length) if self.base_from is None else self.base_from, end)


class SeenEdge(BaseModel):
    """An edge that exists in only one of the windows."""

    edge: Edge = Field(description="Its calls in the window that has it.")
    minute: str = Field(
        description="The first minute with a call in the later window, or the last one in the earlier window. "
        "Nanoseconds since 1970."
    )
    trace: str = Field(description="Id of a trace with a call in that minute.")
    versions: Versions = Field(description="Versions of client and server in the window that has the edge.")


class ChangedEdge(BaseModel):
    """An edge that exists in both windows and changed."""

    before: Edge = Field(description="The edge in the earlier window.")
    after: Edge = Field(description="The edge in the later window.")
    changes: list[Change] = Field(description="The measures that differ.")
    versions_before: Versions = Field(description="Versions of client and server in the earlier window.")
    versions_after: Versions = Field(description="Versions of client and server in the later window.")


class MapDiff(BaseModel):
    """Differences between two windows that are greater than chance."""

    new: list[SeenEdge] = Field(description="Edges that only the later window has.")
    gone: list[SeenEdge] = Field(description="Edges that only the earlier window has.")
    changed: list[ChangedEdge] = Field(description="Edges whose rate, errors or latency differ.")
    unchanged: int = Field(description="Number of edges in both windows without a significant change.")
    not_compared: int = Field(
        description="Number of edges in both windows with fewer than min_calls stored calls in one. Rare edges of one "
        "window count too if calls of the other are missing or estimated."
    )
    base: RangeAnswer = Field(description="The earlier window, in whole minutes.")
    base_completeness: float = Field(description="meta.completeness of the earlier window.")
    base_sampling: Sampling | None = Field(description="meta.sampling of the earlier window.")
    base_left_out: RangeAnswer | None = Field(None, description="meta.left_out of the earlier window.")
    meta: Meta


@dataclass(frozen=True, slots=True)
class MapWindow:
    """The edges of the service map in one of the two compared time ranges.

    first, last: for each edge, its first or last minute with a call (unix seconds) and the id of a trace from then.
    """

    edges: MapEdges
    samples: dict[EdgeKey, EdgeSample]
    first: dict[EdgeKey, tuple[int, bytes]]
    last: dict[EdgeKey, tuple[int, bytes]]


async def service_map_diff(context: RequestContext, parameters: DiffParameters) -> MapDiff:
    """Compare two windows of whole minutes, which do not overlap."""
    context = await parameters.scope(context)
    now, retention = context.reader.now, context.settings.retention
    later = align_window(parameters.range, now, retention)
    base = align_window(parameters.base, now, retention)
    earlier = align_window(
        TimeRange(min(base.start, later.start - MINUTE_NS), min(base.end, later.start)), now, retention
    )
    before = await read_window(context, earlier, parameters.q)
    after = await read_window(context, later, parameters.q)

    new_edges = _find_absent(after, before, parameters.min_calls, now)
    gone_edges = _find_absent(before, after, parameters.min_calls, now)
    common = [(before.samples[key], sample) for key, sample in after.samples.items() if key in before.samples]
    comparable = [pair for pair in common if min(sample.stored_calls for sample in pair) >= parameters.min_calls]
    changed_edges = [(*pair, changes) for pair in comparable if (changes := list(find_changes(*pair)))]
    edges = [*new_edges, *gone_edges, *(sample.edge for _, sample, _ in changed_edges)]
    versions = await read_versions(context, edges, earlier, later)
    without_environment = before.edges.without_environment + after.edges.without_environment
    return MapDiff(
        new=[_describe(edge, after.first, versions, "after") for edge in new_edges],
        gone=[_describe(edge, before.last, versions, "before") for edge in gone_edges],
        changed=[
            ChangedEdge(
                before=old.edge,
                after=sample.edge,
                changes=changes,
                versions_before=versions_of(old.edge, versions, "before"),
                versions_after=versions_of(sample.edge, versions, "after"),
            )
            for old, sample, changes in changed_edges
        ],
        unchanged=len(comparable) - len(changed_edges),
        not_compared=len(before.samples | after.samples) - len(new_edges) - len(gone_edges) - len(comparable),
        base=format_range(earlier),
        base_completeness=before.edges.completeness,
        base_sampling=before.edges.sampling,
        base_left_out=format_range(before.edges.left_out) if before.edges.left_out else None,
        meta=await context.reader.meta(
            **{**after.edges.meta, "without_environment": without_environment or None},
            kept_from=context.spans_missing_before(earlier.start) if "raw" in after.edges.tiers else None,
            sampling=after.edges.sampling,
        ),
    )


async def read_window(context: RequestContext, window: TimeRange, q: str | None = None) -> MapWindow:
    """Read the edges of a time range from `align_window`, with what is needed to compare them."""
    selection = await parse_selection(context, window, group_by=None, q=q)
    read = partial(read_map_edges, context, window, with_checks=bool(q))
    map_edges = await (read_in_time(context, selection, read, windows=2) if selection else read(None))
    table = map_edges.table.calls
    keys = list(table.edges())
    edges = {edge.key: edge for edge in build_edges(map_edges, context.reader.now)}
    intervals: dict[str, NDArray[np.float64]] = {}
    for name, sketches in table.latencies.items():
        intervals |= percentile_intervals(name, sketches)
    rows = zip(
        keys,
        *(table.counts[name].tolist() for name in ("stored", "calls", "errors")),
        zip(*(bounds.tolist() for bounds in intervals.values()), strict=True),
        strict=True,
    )
    samples = {
        key: EdgeSample(edges[key], stored_calls, calls, errors, dict(zip(intervals, bounds, strict=True)))
        for key, stored_calls, calls, errors, bounds in rows
    }
    first, last = (
        dict(zip(keys, zip(traces.rank.tolist(), traces.trace_id.tolist(), strict=True), strict=True))
        for traces in (table.exemplars["first"], table.exemplars["last"])
    )
    return MapWindow(map_edges, {key: samples[key] for key in edges}, first, last)


def _find_absent(window: MapWindow, other: MapWindow, min_calls: int, now: int) -> list[Edge]:
    """Return the edges that another window lacks. If its calls are not exact, it must have had enough to show them."""
    absent = [sample for key, sample in window.samples.items() if key not in other.samples]
    if other.edges.inexact:
        seconds, other_seconds = window.edges.matched_seconds(now), other.edges.matched_seconds(now)
        absent = [sample for sample in absent if sample.stored_calls * other_seconds >= min_calls * seconds]
    return [sample.edge for sample in absent]


def _describe(
    edge: Edge,
    traces: dict[EdgeKey, tuple[int, bytes]],
    versions: ServiceVersions,
    window: Literal["before", "after"],
) -> SeenEdge:
    minute, trace_id = traces[edge.key]
    versions_then = versions_of(edge, versions, window)
    return SeenEdge(edge=edge, minute=str(minute * SECOND_NS), trace=trace_id.hex(), versions=versions_then)
