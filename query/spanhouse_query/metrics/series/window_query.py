"""A range function together with the time windows that it is applied to."""

from dataclasses import dataclass

from spanhouse_query.metrics.series.steps import Steps

_EXTENDED = "extended "


@dataclass(frozen=True, slots=True)
class WindowQuery:
    """A PromQL range function, such as `rate`, to evaluate at several time steps.

    At each step t, the function gets the samples in the time window (t - window, t]. function: name in PromQL, or
    `instant` for the newest sample, unless it is a staleness marker. window: length in milliseconds. parameters: scalar
    arguments of the function, such as a quantile.
    """

    function: str
    steps: Steps
    window: int
    parameters: tuple[float, ...] = ()

    @property
    def duration(self) -> int:
        """Milliseconds from the start of the first time window to the end of the last."""
        return self.steps.last - self.steps.start + self.window

    def extend(self, lookback: int, *, is_smoothed: bool) -> WindowQuery:
        """Return the query for a selector with `anchored` or `smoothed`, whose window has the samples next to it."""
        window = 0 if self.function == "instant" else self.window
        before, after = lookback, lookback if is_smoothed else 0
        return WindowQuery(
            _EXTENDED + self.function, self.steps.offset(-after), before + window + after, (before, after)
        )

    @property
    def plain(self) -> WindowQuery:
        """The query without the effect of `extend`."""
        if not self.function.startswith(_EXTENDED):
            return self
        before, after = map(int, self.parameters)
        window = self.window - before - after
        return WindowQuery(self.function.removeprefix(_EXTENDED), self.steps.offset(after), window or before)
