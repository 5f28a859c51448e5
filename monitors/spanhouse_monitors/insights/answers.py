"""The response of the page Insights."""

from typing import Literal

from pydantic import Field
from spanhouse_query.interface.endpoints import Answer, Time
from spanhouse_query.interface.series import Floats

type Kind = Literal["capacity", "leak", "trend", "unusual"]
type Reason = Literal["too little history", "no recent data", "no limit", "no full garbage collection"]
type Unit = Literal["ns", "ratio", "By", "/h", ""]


class InsightSubject(Answer):
    """What an entry is about. Fields that do not apply are empty."""

    service: str = ""
    host: str = ""
    node: str = Field(default="", description="Id of the host's agent.")
    region: str = Field(default="", description="Set if the data is from a lower tier.")
    part: str = Field(default="", description="A mount point, program, container or pool.")

    @property
    def name(self) -> str:
        name = " in ".join(filter(None, (self.service, self.host, self.region)))
        return " on ".join(filter(None, (self.part, name)))


class InsightChart(Answer):
    """A value for each hour from `start`, and for unusual periods the normal range."""

    start: Time
    values: list[float | None]
    low: list[float | None] | None = None
    high: list[float | None] | None = None


class InsightEntry(Answer):
    """Something that deserves attention."""

    kind: Kind
    measure: str = Field(description="traffic, errors, latency, CPU, memory, heap, disk or connections.")
    subject: InsightSubject
    title: str
    summary: str
    recommendation: str
    start: Time = Field(description="Start of the period, trend or forecast.")
    end: Time | None = Field(description="Its end. A forecast ends when the limit is reached.")
    unit: Unit
    value: float = Field(description="The value of the worst hour, or the present level.")
    reference: float | None = Field(description="The usual value, the level before a trend, or the limit.")
    score: float = Field(description="Orders the entries of one kind, highest first.")
    chart: InsightChart


class UnexaminedSeries(Answer):
    """The series that could not be examined for one reason."""

    reason: Reason
    count: int
    examples: list[str] = Field(description="The names of up to three.")


class InsightsOverview(Answer):
    """The entries, most urgent first, and how complete they are."""

    entries: list[InsightEntry] = Field(default_factory=list)
    total: int = Field(default=0, description="Number of entries before the limit for each kind.")
    examined: int = Field(default=0, description="Number of series with enough history.")
    learning: int = Field(default=0, description="Number of series with too little history for some or all methods.")
    unexamined: list[UnexaminedSeries] = Field(default_factory=list, description="Includes those that are learning.")
    progress: float = Field(default=1, description="Share of the work that is done. Below 1, repeat the request.")


def report_unexamined(subject: InsightSubject, measure: str, reason: Reason) -> InsightsOverview:
    series = UnexaminedSeries(reason=reason, count=1, examples=[f"{measure} of {subject.name}"])
    return InsightsOverview(unexamined=[series], learning=int(reason == "too little history"))


def chart_values(values: Floats) -> list[float | None]:
    """Round to the four digits that a chart can show."""
    return [float(f"{value:.4g}") for value in values.tolist()]
