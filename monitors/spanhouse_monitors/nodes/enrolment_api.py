"""Endpoints that create enrolment tokens and list the enrolled hosts."""

from pydantic import Field
from spanhouse_access.enrolment import Host, Permit
from spanhouse_access.roles import Action
from spanhouse_query.interface.endpoints import Answer, Duration, Endpoint, NoParameters, Parameters, Time, invalid_body
from spanhouse_query.interface.tenant_data import RequestContext
from spanhouse_runtime.units import DAY_NS, HOUR_NS, MILLISECOND_NS


class NewEnrolment(Parameters):
    """The lifetime of an enrolment token, and what its agents may do."""

    expires: Duration = Field(HOUR_NS, description="For how long agents can enrol; at most 30 days.")
    location: str = Field("", max_length=255, description="The only location of the agents; by default any.")
    scraping: bool = Field(False, description="Whether the agents may send the metrics of Prometheus targets.")


class EnrolmentParameters(Parameters):
    body: NewEnrolment


class EnrolmentAnswer(Answer):
    """A new enrolment token. It cannot be shown again."""

    name: str = Field(description="Its name in the list of tokens, where it can be revoked.")
    token: str
    expires_at: Time


class EnrolledHostAnswer(Answer):
    id: str
    name: str
    location: str


class EnrolledHostsAnswer(Answer):
    hosts: list[EnrolledHostAnswer]


async def add_enrolment(context: RequestContext, parameters: EnrolmentParameters) -> EnrolmentAnswer:
    body = parameters.body
    if not 0 < body.expires <= 30 * DAY_NS:
        raise invalid_body("expires must be longer than 0, and at most 30d")
    permit = Permit(context.reader.tenant, Host(location=body.location.strip()), body.scraping)
    expires_at = context.access.directory.clock() + body.expires // MILLISECOND_NS
    name, secret = await context.access.enrolments.issue(context.identity, permit, expires_at)
    return EnrolmentAnswer(name=name, token=secret, expires_at=expires_at)


async def list_enrolled_hosts(context: RequestContext, parameters: NoParameters) -> EnrolledHostsAnswer:
    hosts = await context.access.enrolments.hosts(context.reader.tenant)
    answers = [EnrolledHostAnswer(id=host.id, name=host.host_name, location=host.location) for host in hosts]
    return EnrolledHostsAnswer(hosts=answers)


ENDPOINTS = [
    Endpoint("POST /enrolment-tokens", add_enrolment, "Create an enrolment token", Action.ENROL_AGENTS, is_query=False),
    Endpoint("GET /enrolled-hosts", list_enrolled_hosts, "Hosts that have a token, by name", Action.READ),
]
