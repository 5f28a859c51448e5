"""What users ask the leader to do with an incident."""

from dataclasses import dataclass
from typing import ClassVar, Literal

from spanhouse_alerting.records.alert import RESOLVED_RETENTION
from spanhouse_alerting.records.record import Record


@dataclass(frozen=True, slots=True, kw_only=True)
class IncidentRequest(Record):
    """A request that any process can store. Only the leader changes incidents, and it sets `done_at` in that commit.

    alerts: fingerprints of the alerts that a split moves to a new incident, which gets the id of the request.
    other: id of the second incident of a merge.
    """

    kind: ClassVar[str] = "incident_request"

    id: str
    action: Literal["analyze", "split", "merge"]
    incident: str
    at: int
    by: str = ""
    alerts: tuple[str, ...] = ()
    other: str = ""
    done_at: int | None = None

    @property
    def key(self) -> str:
        return self.id

    @property
    def expires_at(self) -> int:
        return self.at + RESOLVED_RETENTION
