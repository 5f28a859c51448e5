"""`POST /enrol` at the address for OTLP over HTTP, with which an agent registers or confirms its token."""

from http import HTTPStatus

from spanhouse_access.audit.records import Event
from spanhouse_access.authentication import parse_authorization
from spanhouse_access.control import AccessControl
from spanhouse_access.enrolment import Host, NewSecretNeeded
from spanhouse_access.errors import AccessError, InvalidValue
from spanhouse_access.identity import Identity
from spanhouse_access.tokens import is_agent_secret
from spanhouse_query.http_api.admission import origin_of
from spanhouse_query.http_api.problems import access_problem
from spanhouse_storage import StoreError
from spanhouse_storage.tenant import TENANT_HEADER
from starlette.requests import Request
from starlette.responses import PlainTextResponse, Response


async def enrol_agent(access: AccessControl, request: Request) -> Response:
    address = origin_of(access, request).address
    secret = parse_authorization(request.headers.get("authorization", ""))
    enrolment_secret = request.headers.get("x-enrolment-token", "")
    tenant = request.headers.get(TENANT_HEADER, "")
    try:
        if not is_agent_secret(secret):
            raise InvalidValue("the header Authorization lacks the agent's token; a proxy must pass it on")
        await access.enrolments.enrol(_parse_host(request), secret, enrolment_secret, tenant=tenant, address=address)
    except NewSecretNeeded as error:
        return PlainTextResponse(str(error), HTTPStatus.GONE)
    except AccessError as error:
        client = Identity("", "anonymous", address)
        access.directory.audit.record_repeated(Event.of(client, "enrol_host", outcome="refused"))
        return PlainTextResponse(str(error), access_problem(error).status)
    except StoreError:
        return PlainTextResponse("the store is unavailable", HTTPStatus.SERVICE_UNAVAILABLE)
    return PlainTextResponse("enrolled")


def _parse_host(request: Request) -> Host:
    host = Host(*(request.query_params.get(name, "") for name in Host._fields))
    if not (host.id and host.host_name and host.location):
        raise InvalidValue("the parameters id, host_name and location are required")
    if any(len(text) > 255 or not text.isprintable() or text != text.strip() for text in host):
        raise InvalidValue("each parameter must have at most 255 printable characters, without spaces around them")
    return host
