"""The definition of a request and of its service, as SQL (docs/reference/requests.md)."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from spanhouse_storage.semantics.span_columns import IS_TIMED

from spanhouse_query.store_access.ownership import IN_ENVIRONMENT
from spanhouse_query.store_access.roles import NEVER, ByEnvironment, Roles

TEXT = "LowCardinality(String)"


class RequestDefinition:
    """Chooses among the classes of spans, by the roles of their services.

    shows_sidecars: whether sidecars are services of their own. namespace: the start of the names of its parameters.
    counts_repeated: whether spans that repeat another request count too, for a reader that selects them by name.
    In the methods, `prefix` is the alias of a rollup with a dot, or empty for spans. `time` is SQL for a row's time.
    """

    def __init__(
        self, roles: Roles, *, shows_sidecars: bool = False, counts_repeated: bool = False, namespace: str = ""
    ) -> None:
        self.roles = roles
        self._shows_sidecars = shows_sidecars
        self._counts_repeated = counts_repeated
        self._namespace = namespace
        self._parameters: dict[str, Any] = {}

    @property
    def is_request_span(self) -> str:
        """SQL for whether a span is a request. It needs `parameters`."""
        conditions = [self._is_request("", "ts"), *self._is_visible("", "ts")]
        return f"({' AND '.join(conditions)})"

    @property
    def is_timed_span(self) -> str:
        """SQL for whether the duration of a request is its latency, unlike that of a stream. It needs `parameters`."""
        return self._is_timed("")

    @property
    def service_of_span(self) -> str:
        """SQL for the service to which a span belongs. It needs `parameters`."""
        return self._service("")

    @property
    def parameters(self) -> Mapping[str, Any]:
        return self._parameters

    def _is_request(self, prefix: str, time: str) -> str:
        """Return the definition of a request."""
        is_own_work = "true" if self._counts_repeated else f"{prefix}entry_type != 'repeated'"
        conditions = [f"{prefix}class IN ('request', 'stream') AND {is_own_work}"]
        for name, until in (("library", self.roles.libraries_until), ("sidecar", self._counted_sidecars())):
            if until:
                conditions.append(f"{prefix}class = '{name}' AND {self._is_before(name, until, prefix, time)}")
        return f"({' OR '.join(conditions)})"

    def _is_timed(self, prefix: str) -> str:
        """Return the condition that a row is no stream."""
        if not self.roles.unmarked_streams:
            return f"{prefix}{IS_TIMED}"
        is_method = self._is_operation("streams", self.roles.unmarked_streams, prefix)
        return f"({prefix}{IS_TIMED} AND NOT ({prefix}kind = 'server' AND {is_method}))"

    def _is_operation(self, name: str, operations: Sequence[tuple[str, str]], prefix: str) -> str:
        """Return the condition that a row has one of some pairs of service and operation. name: of its parameter."""
        texts = self._bind(name, [f"{service}\n{operation}" for service, operation in operations])
        return f"(concat({prefix}service, char(10), {f'{prefix}operation' if prefix else 'name'}) IN {texts})"

    def _is_visible(self, prefix: str, time: str) -> list[str]:
        """Return the conditions that leave out the sidecars of applications that send spans themselves."""
        roles = self.roles
        if self._shows_sidecars or not roles.workloads:
            return []
        names = self._bind("sidecar_names", [name for name in roles.workloads if roles.is_sidecar(name)])
        condition = f"{prefix}workload = '' AND {prefix}service NOT IN {names}"
        if roles.sidecars_until:
            condition += f" OR {self._is_before('visible', roles.sidecars_until, prefix, time)}"
        return [f"({condition})"]

    def _counted_sidecars(self) -> Mapping[str, ByEnvironment]:
        separate = {name: {"": NEVER} for name in self.roles.workloads if self.roles.is_sidecar(name)}
        return {**self.roles.sidecars_until, **separate} if self._shows_sidecars else self.roles.sidecars_until

    def _service(self, prefix: str) -> str:
        roles = self.roles
        workloads = {name: roles.workloads[name] for name in roles.sidecars_until if roles.is_sidecar(name)}
        if self._shows_sidecars or not workloads:
            return f"{prefix}service"
        return f"{self._look_up('workload', workloads, prefix, f'{prefix}service')}::{TEXT}"

    def _is_before(self, name: str, until: Mapping[str, ByEnvironment], prefix: str, time: str) -> str:
        """Return the condition that a row is earlier than the time of its service and environment."""
        latest = {service: max(ends.values()) for service, ends in until.items()}
        conditions = [f"toUInt32({time}) < {self._look_up(name, latest, prefix, 'toUInt32(0)', 'UInt32')}"]
        # Most services have one time for all environments. Spans need a subquery for each of the others.
        earlier: defaultdict[str, dict[str, int]] = defaultdict(dict)
        for service, ends in until.items():
            for environment, end in ends.items():
                if end < latest[service]:
                    earlier[environment][service] = end
        for index, (environment, times) in enumerate(earlier.items()):
            is_selected = self._is_in(environment, f"{name}_environment_{index}", prefix)
            own_end = self._look_up(f"{name}_{index}", times, prefix, f"toUInt32({NEVER})", "UInt32")
            conditions.append(f"(toUInt32({time}) < {own_end} OR NOT {is_selected})")
        return f"({' AND '.join(conditions)})"

    def _is_in(self, environment: str, name: str, prefix: str) -> str:
        """Return the condition that a row has an environment. name: of its parameter."""
        self._parameters[self._namespace + name] = environment
        condition = f"{prefix}environment = {{environment:String}}" if prefix else IN_ENVIRONMENT
        return f"({condition})".replace("{environment:", f"{{{self._namespace}{name}:")

    def _look_up(self, name: str, values: Mapping[str, Any], prefix: str, default: str, type_: str = "String") -> str:
        """Return SQL for the value that belongs to the service of a row."""
        keys = self._bind(f"{name}_keys", list(values))
        results = self._bind(f"{name}_values", list(values.values()), type_)
        return f"transform({prefix}service, {keys}, {results}, {default})"

    def _bind(self, name: str, values: list[Any], type_: str = "String") -> str:
        self._parameters[self._namespace + name] = values
        return f"{{{self._namespace}{name}:Array({type_})}}"
