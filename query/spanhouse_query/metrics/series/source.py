"""The interface of sources of metric series.

With this interface, PromQL evaluates series without knowing where the samples are stored.
"""

from collections import defaultdict
from collections.abc import Hashable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal, Protocol

from spanhouse_query.metrics.series.arrays import Floats, Integers
from spanhouse_query.metrics.series.labels import Identity, LabelKey, Labels, identity
from spanhouse_query.metrics.series.matrix import Matrix
from spanhouse_query.metrics.series.metric import CatalogueEntry, Metric
from spanhouse_query.metrics.series.native_histograms.matrix import HistogramMatrix
from spanhouse_query.metrics.series.selector import Alternatives, Selector
from spanhouse_query.metrics.series.window_query import WindowQuery

type PointPart = Literal["value", "bucket", "sum", "count", "quantile", "histogram", "info"]
"""The part of a data point that becomes a sample. `histogram` is the whole point, `info` belongs to `target_info`."""
type Aggregation = Literal["sum", "avg", "min", "max", "count", "group"]

_MAX_LAYOUTS = 4
_BYTES_PER_SERIES = 600


@dataclass(frozen=True, slots=True)
class Series:
    """A metric series before its data points are read.

    labels: all labels except `le` and `quantile`, which come from the data points. ids: IDs of the stored series that
    have these labels. resource: attributes of the OpenTelemetry resource that sent the series.
    shared_since: for each ID that several processes write, the unix milliseconds after which they do.
    """

    labels: Labels
    metric: Metric
    part: PointPart
    ids: tuple[int, ...]
    resource: Mapping[str, str] = field(default_factory=dict)
    shared_since: Mapping[int, int] | None = None


@dataclass(frozen=True, slots=True)
class SeriesLayout:
    """The order in which the selected series of a query are read.

    kinds: lists of series that one database query can read together, because they have the same metric type,
    temporality and part of the data point. Their labels are those of their row in the result.
    rows: number of rows in the result.
    fingerprint: a number that is equal for equal layouts.
    """

    kinds: Sequence[Sequence[Series]]
    rows: int
    fingerprint: int

    @classmethod
    def of(cls, selection: Sequence[Series], key: LabelKey | None) -> SeriesLayout:
        """Arrange series in the order in which they are read.

        key: returns the labels of the group to which a series belongs, or None for results without groups.
        """
        row_labels: dict[Identity, Labels] = {}
        kinds: dict[Hashable, list[Series]] = defaultdict(list)
        for series in selection:
            labels = series.labels if key is None else key(series.labels)
            shared = row_labels.setdefault(identity(labels), labels)
            metric = series.metric
            kind = series.part, metric.type, metric.temporality, metric.monotonic, len(series.ids) == 1
            kinds[kind, bool(series.shared_since)].append(
                series if shared is series.labels else replace(series, labels=shared)
            )
        for group in kinds.values():
            group.sort(key=lambda series: (series.metric.name, series.ids))
        fingerprint = hash(
            tuple((s.part, s.ids, bool(s.shared_since), identity(s.labels)) for group in kinds.values() for s in group)
        )
        return cls(list(kinds.values()), len(row_labels), fingerprint)


@dataclass(frozen=True, slots=True)
class Selection:
    """The series that a PromQL selector matches.

    point_matchers: the selector's conditions on the labels `le` and `quantile`. is_complete: whether these are all
    series of their metrics.
    """

    series: Sequence[Series]
    point_matchers: Alternatives = ((),)
    is_complete: bool = False
    _layouts: dict[LabelKey | None, SeriesLayout] = field(default_factory=dict, init=False, compare=False, repr=False)

    def layout(self, key: LabelKey | None) -> SeriesLayout:
        """Return the order in which the selected series are read.

        key: returns the labels of the group to which a series belongs, or None for results without groups.
        """
        layout = self._layouts.get(key)
        if layout is None:
            layout = SeriesLayout.of(self.series, key)
            if len(self._layouts) >= _MAX_LAYOUTS:
                self._layouts.clear()
            self._layouts[key] = layout
        return layout

    @property
    def nbytes(self) -> int:
        return _BYTES_PER_SERIES * len(self.series)


@dataclass(frozen=True, slots=True)
class Grouping:
    """An aggregation over groups of series at each time step, such as PromQL's `sum by (job)`.

    key: returns the labels of the group to which a series belongs.
    """

    aggregation: Aggregation
    key: LabelKey


@dataclass(frozen=True, slots=True)
class RawSeries:
    """The samples of one metric series.

    ts: timestamps in unix milliseconds. histograms: a matrix with one row of native histograms, which replace `values`.
    """

    labels: Labels
    ts: Integers
    values: Floats
    histograms: HistogramMatrix | None = None


@dataclass(frozen=True, slots=True)
class Exemplar:
    """A single measurement with a link to its trace.

    labels: include `trace_id` and `span_id`. ts: timestamp in unix milliseconds.
    """

    labels: Labels
    ts: int
    value: float


class SeriesSource(Protocol):
    """A source from which PromQL reads metric series. All times are unix milliseconds."""

    async def catalogue(self) -> Sequence[CatalogueEntry]: ...

    async def select(self, selector: Selector, start: int, end: int) -> Selection:
        """Return the series that match a PromQL selector and were active between `start` and `end`.

        The result may also have matching series that were not active.
        """
        ...

    async def evaluate(self, selection: Selection, query: WindowQuery, grouping: Grouping | None = None) -> Matrix:
        """Evaluate a PromQL range function for the selected series.

        The result has one row for each series, or for each group, that has a value. Series keep their metric name.
        """
        ...

    async def samples(self, selection: Selection, after: int, until: int) -> Sequence[RawSeries]:
        """Return the samples of the selected series in the time range (after, until], without staleness markers."""
        ...

    async def exemplars(
        self, selection: Selection, after: int, until: int
    ) -> Sequence[tuple[Series, Sequence[Exemplar]]]:
        """Return the exemplars (links to example traces) of each selected series in the time range (after, until]."""
        ...
