"""The content of a weekly report and its schedule, as alerting stores them. The package of monitors creates both."""

from dataclasses import dataclass
from typing import ClassVar, Literal

from pydantic import BaseModel, Field

from spanhouse_alerting.records.record import NamedRecord

type Weekday = Literal["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"]
type EntryState = Literal["failing", "warning", "unknown", "ok", "info"]


class ReportEntry(BaseModel, defer_build=True):
    """A line of a report."""

    title: str
    text: str
    state: EntryState
    path: str = Field(description="The page of the web UI with the details.")
    # With these two names, a deletion of spans also removes what a stored report quotes from them.
    incident: str = Field(default="", description="The id, if the entry is an incident.")
    cause: str = ""


class ReportSection(BaseModel, defer_build=True):
    """A topic of a report. The most important entries are first."""

    title: str
    summary: str
    known: bool = Field(description="False if the data is missing or cannot be read.")
    entries: list[ReportEntry]
    total: int = Field(description="Number of entries, including those that a limit left out.")


class Report(BaseModel, defer_build=True):
    """What happened in a week."""

    title: str
    path: str = Field(description="Its page in the web UI.")
    sections: list[ReportSection]


@dataclass(frozen=True, kw_only=True)
class ReportSchedule(NamedRecord):
    """When the report of a tenant is sent. Without a receiver, it is not."""

    kind: ClassVar[str] = "report_schedule"

    name: str = "weekly"
    receiver: str | None = None
    weekday: Weekday = "monday"
    hour: int = 9
    time_zone: str = "UTC"
