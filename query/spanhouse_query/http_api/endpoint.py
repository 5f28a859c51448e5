"""The declaration of an endpoint, and the context that its handler receives."""

import inspect
import re
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import KW_ONLY, dataclass, field, replace
from typing import Any, Protocol, cast, get_args, get_origin

from pydantic import BaseModel, ValidationError
from spanhouse_access.control import AccessControl
from spanhouse_access.identity import Identity
from spanhouse_access.origin import Origin
from spanhouse_access.roles import Action
from spanhouse_runtime.type_aliases import resolve
from starlette.requests import Request
from starlette.responses import Response

from spanhouse_query.config import QueryConfig
from spanhouse_query.http_api.admission import (
    Admission,
    Audience,
    Permission,
)
from spanhouse_query.http_api.parameters import ENVIRONMENT_PARAMETER, Parameters
from spanhouse_query.http_api.problems import (
    BODY,
    Problem,
    validation_problem,
)
from spanhouse_query.http_api.recent_data import RecentData
from spanhouse_query.store_access.expiry import DataKind
from spanhouse_query.store_access.query_cache import TenantCache
from spanhouse_query.store_access.reader import Reader


class Adapter(Protocol):
    """Serves an endpoint over HTTP (adapter.py)."""

    async def handle(self, request: Request) -> Response: ...


@dataclass(frozen=True, slots=True)
class RequestContext:
    """What a handler needs to answer a request.

    admission: None for work that no client has requested, such as the evaluation of rules.
    shows_sidecars: whether sidecars are nodes of the service map, instead of parts of their workloads.
    """

    reader: Reader
    settings: QueryConfig
    admission: Admission | None = None
    shows_sidecars: bool = False
    recent_data: RecentData = field(default_factory=RecentData)

    @property
    def cache(self) -> TenantCache:
        return self.reader.cache

    def in_environment(self, name: str | None) -> RequestContext:
        """Return the context whose reader has one environment, or all."""
        return replace(self, reader=self.reader.in_environment(name))

    @property
    def unfiltered(self) -> RequestContext:
        return self.in_environment(None)

    @property
    def identity(self) -> Identity:
        return self.admission.identity if self.admission else Identity("", "anonymous")

    @property
    def access(self) -> AccessControl:
        return self._require_admission().access

    @property
    def origin(self) -> Origin:
        return self._require_admission().origin

    def name_target(self, name: str) -> None:
        """Tell the audit log the name of what the request changes, if its path has only an id."""
        self._require_admission().target_names.append(name)

    def may(self, action: Action, tenant: str | None = None) -> bool:
        """Return whether the client may perform an action, by default for the tenant of the request."""
        tenant = tenant or self.reader.tenant
        return self.admission is not None and self.access.authorization.allows(self.identity, action, tenant)

    @property
    def accept(self) -> str:
        """The media types that the client accepts."""
        return self.origin.headers.get("Accept", "*/*") if self.admission else "*/*"

    @property
    def is_refresh(self) -> bool:
        """Whether a page loads its data again by itself, so that nobody waits for the newest data."""
        return self.admission is not None and self.origin.headers.get("X-Spanhouse-Refresh") == "1"

    @property
    def is_live(self) -> bool:
        """Whether a page will load this data again when more is stored."""
        return self.admission is not None and self.origin.headers.get("X-Spanhouse-Live") == "1"

    @property
    def is_repeated(self) -> bool:
        """Whether the same work follows again soon, as for rules and for pages that refresh themselves."""
        return self.admission is None or self.is_refresh

    def spans_missing_before(self, start: int) -> int | None:
        """Return the time before which spans may be deleted, and warn of it, or None if `start` is later."""
        return self.reader.note_expiry("spans", start)

    def _require_admission(self) -> Admission:
        if self.admission is None:
            raise RuntimeError("this context does not belong to the request of a client")
        return self.admission


@dataclass(slots=True)
class Endpoint:
    """Declaration of an operation with its HTTP route. It validates calls, and is the source of the OpenAPI document.

    method_and_path: such as "GET /traces/{trace_id}". With "GET,POST", POST takes the parameters as a form.
    handler: async function that takes its dependencies (see `bind`), the context and the parameters. The annotation of
        the last argument is their model. Its field `body`, if it has one, is the JSON body of the request, or a
        file if its type is `bytes`. A field `tenant` is an alternative to the header.
    permission: the action that clients must be allowed to perform for their tenant, or who else may send requests.
    prefix: the start of the path.
    adapter: a subclass of `EndpointAdapter` for the HTTP conventions of another API, such as that of Prometheus.
    success_status: status code of the response that the handler returns.
    response_model: model of the JSON response. The default is the annotated return type of the handler.
    media_types: other media types of the response with their JSON schemas.
    error_statuses: status codes in addition to those that all endpoints share. The default depends on the route.
    response_headers: headers of the response with their descriptions.
    narrowing_hint: how clients can make a query cheaper that is too slow or too large. The default names parameters.
    error_model: model of errors, if they are not problem details.
    is_query: whether requests query the store for users. Such requests are traced and counted.
    signals: those that it reads. The collector of the same process stores their recent data first.
    expires: the data whose retention limits the answer. If the request begins earlier, the response says so. None
        leaves this to the handler.
    warns_of_damage: whether damage in the range of the request is a warning, for answers without `meta`.
    has_environments: whether `environment` selects a part of what it reads. A trace in the path always stays whole.
    replaces: whether it may replace a registered endpoint with the same method and path.
    """

    method_and_path: str
    handler: Callable[..., Awaitable[BaseModel | Response]]
    summary: str
    permission: Permission
    _: KW_ONLY
    prefix: str = "/api/v1"
    adapter: Callable[..., Adapter] | None = None
    success_status: int = 200
    response_model: type[BaseModel] | None = None
    media_types: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    error_statuses: tuple[int, ...] | None = None
    response_headers: Mapping[str, str] = field(default_factory=dict)
    narrowing_hint: str = ""
    error_model: type[BaseModel] | None = None
    is_query: bool = True
    signals: tuple[str, ...] = ("traces", "metrics", "logs")
    expires: DataKind | None = "days"
    warns_of_damage: bool = False
    has_environments: bool = True
    replaces: bool = False
    dependencies: tuple[object, ...] = ()
    methods: tuple[str, ...] = field(init=False)
    path: str = field(init=False)
    pattern: str = field(init=False)
    parameters: type[Parameters] = field(init=False)

    def __post_init__(self) -> None:
        methods, path = self.method_and_path.split(" ")
        self.methods, self.path = tuple(methods.split(",")), self.prefix + path
        self.pattern = re.sub(r"{.*?}", "{}", self.path)
        self.has_environments &= "GET" in self.methods and "trace_id" not in self.path_parameters
        if not isinstance(self.permission, Action | Audience):
            raise TypeError(f"the endpoint {self.path} needs a permission")
        signature = inspect.signature(self.handler)
        *_, parameters = signature.parameters.values()
        self.parameters = parameters.annotation
        if self.response_model is None:
            types = get_args(signature.return_annotation) or (signature.return_annotation,)
            models = (type_ for type_ in types if isinstance(type_, type) and issubclass(type_, BaseModel))
            self.response_model = next(models, None)

    @property
    def name(self) -> str:
        """The name of the operation, which is its `operationId` in OpenAPI."""
        return self.handler.__name__

    async def bound_handler(self, context: RequestContext, parameters: Any) -> BaseModel | Response:
        """Run the handler with its dependencies."""
        if self.has_environments:
            context = context.in_environment(parameters.selected_environment)
        await context.reader.include_imports(parameters.earliest or 0)
        if self.expires and parameters.earliest is not None:
            context.reader.note_expiry(self.expires, parameters.earliest)
        if self.warns_of_damage:
            context.reader.warn_of_damage(parameters.earliest, parameters.latest)
        try:
            return await self.handler(*self.dependencies, context, parameters)
        except Problem as problem:
            if problem.status == 404 and context.reader.warnings:
                problem.detail = f"{problem.detail}. {' '.join(context.reader.warnings)}"
            raise

    @property
    def route(self) -> str:
        """URL path without the types of its parameters, for documentation and telemetry."""
        return self.path.replace(":path", "")

    @property
    def path_parameters(self) -> list[str]:
        return re.findall(r"{(\w+)", self.path)

    @property
    def query_parameters(self) -> list[str]:
        """Names of the query parameters as clients write them."""
        names = [info.alias or name for name, info in self.parameters.model_fields.items()]
        if "GET" in self.methods:
            names.append(ENVIRONMENT_PARAMETER)
        return [name for name in names if name not in (BODY, *self.path_parameters)]

    @property
    def body_model(self) -> type[BaseModel] | None:
        body = self.parameters.model_fields.get(BODY)
        return cast(type[BaseModel], body.annotation) if body and not self.takes_file else None

    @property
    def takes_file(self) -> bool:
        body = self.parameters.model_fields.get(BODY)
        return body is not None and body.annotation is bytes

    @property
    def list_parameters(self) -> set[str]:
        """Names of the query parameters that a request may repeat."""
        fields = self.parameters.model_fields.items()
        return {info.alias or name for name, info in fields if get_origin(resolve(info.annotation)) is list}

    @property
    def hint(self) -> str:
        """Advice for clients whose query is too slow or too large."""
        hints = {"from": "narrow the time range (from, to)", "service": "name a service", "q": "add conditions to q"}
        applicable = [hint for name, hint in hints.items() if name in self.query_parameters]
        return self.narrowing_hint or ", or ".join(applicable) or "try again later"

    def validate(self, values: Mapping[str, Any], now: int) -> Parameters:
        """Return the parameters of a call. Raises Problem (400)."""
        values = dict(values)
        environment = values.pop(ENVIRONMENT_PARAMETER, None) if "GET" in self.methods else None
        try:
            return self.parameters.model_validate(values, context={"now": now}).select_environment(environment)
        except ValidationError as error:
            raise validation_problem(error) from None


def bind(endpoints: Iterable[Endpoint], *dependencies: object) -> list[Endpoint]:
    """Return copies of the endpoints whose handlers receive `dependencies` as their first arguments."""
    return [replace(endpoint, dependencies=dependencies) for endpoint in endpoints]
