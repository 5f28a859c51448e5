"""The configuration file of Alertmanager."""

import glob
import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Annotated, ClassVar, Self

from pydantic import AfterValidator, Field, PrivateAttr, ValidationInfo, field_validator, model_validator
from spanhouse_runtime.config_file import Duration, Location, Problem, Section, read_document, reject
from spanhouse_runtime.regex import Regex

from spanhouse_alerting.files.connections import HttpConfig, SectionWithSecrets, collect_warnings
from spanhouse_alerting.receivers.log import LogConfig
from spanhouse_alerting.receivers.receiver import GlobalSettings, Receiver
from spanhouse_alerting.records.matchers import Matcher, Matchers
from spanhouse_alerting.routing.time_intervals import TimeInterval

ALL_LABELS = "..."


def _combine(
    matchers: tuple[Matcher, ...], match: Mapping[str, str], match_re: Mapping[str, str]
) -> tuple[Matcher, ...]:
    """Join the current and the deprecated forms of matchers, in an order that does not depend on the file."""
    equalities = (Matcher(name, "=", value) for name, value in match.items())
    expressions = (Matcher(name, "=~", value) for name, value in match_re.items())
    return tuple(sorted({*matchers, *equalities, *expressions}, key=str))


class Route(Section):
    """A node of the routing tree. It inherits receiver, `labels`, `group_by` and timers, but not time intervals."""

    receiver: str = ""
    matchers: Matchers = ()
    match: dict[str, str] = Field(default_factory=dict)
    match_re: dict[str, Regex] = Field(default_factory=dict)
    continue_: bool = Field(False, alias="continue")
    labels: dict[str, str] = Field(default_factory=dict)
    group_by: tuple[str, ...] | None = None
    group_wait: Duration | None = None
    group_interval: Duration | None = None
    repeat_interval: Duration | None = None
    mute_time_intervals: tuple[str, ...] = ()
    active_time_intervals: tuple[str, ...] = ()
    routes: tuple[Route, ...] = ()

    @field_validator("group_by")
    @classmethod
    def _check_group_by(cls, names: tuple[str, ...] | None) -> tuple[str, ...] | None:
        if names and ALL_LABELS in names and len(names) > 1:
            raise ValueError(f"{ALL_LABELS!r} means all labels and cannot be combined with others")
        if names and len(set(names)) < len(names):
            raise ValueError("a label is repeated")
        return names

    @field_validator("group_interval", "repeat_interval")
    @classmethod
    def _check_interval(cls, interval: int | None) -> int | None:
        if interval == 0:
            raise ValueError("the interval cannot be zero")
        return interval

    @property
    def all_matchers(self) -> tuple[Matcher, ...]:
        return _combine(self.matchers, self.match, self.match_re)

    def walk(self, location: Location = ("route",)) -> Iterator[tuple[Location, Route]]:
        """Yield this route and all below it, each with its position in the file."""
        yield location, self
        for index, child in enumerate(self.routes):
            yield from child.walk((*location, "routes", index))


class InhibitRule(Section):
    """A rule that suppresses target alerts while a source alert fires that has the same `equal` labels."""

    name: str = ""
    source_matchers: Matchers = ()
    source_match: dict[str, str] = Field(default_factory=dict)
    source_match_re: dict[str, Regex] = Field(default_factory=dict)
    target_matchers: Matchers = ()
    target_match: dict[str, str] = Field(default_factory=dict)
    target_match_re: dict[str, Regex] = Field(default_factory=dict)
    equal: tuple[str, ...] = ()

    @property
    def source(self) -> tuple[Matcher, ...]:
        return _combine(self.source_matchers, self.source_match, self.source_match_re)

    @property
    def target(self) -> tuple[Matcher, ...]:
        return _combine(self.target_matchers, self.target_match, self.target_match_re)


def _builtin_route(receivers: Sequence[str]) -> Route:
    """Return a route to the receivers that the label `receiver` lists with commas, and otherwise to the first one."""
    routes = [
        {"receiver": name, "match_re": {"receiver": rf"(.*,)?\s*{re.escape(name)}\s*(,.*)?"}, "continue": True}
        for name in receivers
    ]
    return Route.model_validate({"receiver": receivers[0], "group_by": ["spanhouse_incident"], "routes": routes})


def _apply_defaults(receiver: Receiver, info: ValidationInfo) -> Receiver:
    # The settings are missing if they are invalid, which is reported for them.
    return receiver.with_defaults(info.data["global_"]) if "global_" in info.data else receiver


class AlertmanagerFile(SectionWithSecrets):
    """A whole file. Its receivers already contain the defaults from `global`."""

    ignored_keys: ClassVar[Mapping[str, str]] = {
        "tracing": "the option self_tracing controls the traces of Spanhouse",
        "event_recorder": "the history is in /api/v1/alerts and /api/v1/notifications",
    }

    global_: GlobalSettings = Field(default_factory=GlobalSettings, alias="global")
    templates: tuple[str, ...] = ()
    route: Route
    receivers: tuple[Annotated[Receiver, AfterValidator(_apply_defaults)], ...] = ()
    inhibit_rules: tuple[InhibitRule, ...] = ()
    time_intervals: tuple[TimeInterval, ...] = ()
    mute_time_intervals: tuple[TimeInterval, ...] = ()

    _template_patterns: tuple[str, ...] = PrivateAttr(())
    _template_texts: tuple[str, ...] = PrivateAttr(())

    @property
    def warnings(self) -> list[Problem]:
        """The settings that have no effect or are unsafe."""
        return list(collect_warnings(self, (), set()))

    @property
    def template_patterns(self) -> tuple[str, ...]:
        """The globs of `templates`, as absolute paths."""
        return self._template_patterns

    @property
    def template_texts(self) -> tuple[str, ...]:
        """The content of the template files, in the order in which later definitions replace earlier ones."""
        return self._template_texts

    @property
    def receivers_by_name(self) -> dict[str, Receiver]:
        return {receiver.name: receiver for receiver in self.receivers}

    @property
    def intervals_by_name(self) -> dict[str, TimeInterval]:
        return {interval.name: interval for interval in (*self.mute_time_intervals, *self.time_intervals)}

    @model_validator(mode="before")
    @classmethod
    def _add_builtin_route(cls, content: object) -> object:
        if not isinstance(content, dict) or "route" in content or not isinstance(content.get("receivers"), list):
            return content
        # Receivers without a valid name are reported when they are validated.
        names = [receiver.get("name") for receiver in content["receivers"] if isinstance(receiver, dict)]
        valid_names = [name for name in names if name and isinstance(name, str)]
        return {**content, "route": _builtin_route(valid_names)} if valid_names else content

    @field_validator("route")
    @classmethod
    def _check_root(cls, root: Route) -> Route:
        if not root.receiver:
            raise ValueError("the root route needs a receiver")
        if root.all_matchers or root.continue_ or root.mute_time_intervals or root.active_time_intervals:
            raise ValueError("the root route cannot have matchers, time intervals or continue")
        return root

    @model_validator(mode="after")
    def _check_names(self) -> Self:
        reject(self._repeated_names())
        reject(self._undefined_names())
        return self

    def _repeated_names(self) -> Iterator[Problem]:
        seen = set()
        for key in ("receivers", "mute_time_intervals", "time_intervals"):
            kind = "receiver" if key == "receivers" else "time interval"
            for index, item in enumerate(getattr(self, key)):
                if (kind, item.name) in seen:
                    yield (key, index), f"the {kind} {item.name!r} is defined more than once"
                seen.add((kind, item.name))

    def _undefined_names(self) -> Iterator[Problem]:
        receivers, intervals = self.receivers_by_name, self.intervals_by_name
        for location, route in self.route.walk():
            if route.receiver and route.receiver not in receivers:
                yield location, f"the receiver {route.receiver!r} is not defined"
            for name in (*route.mute_time_intervals, *route.active_time_intervals):
                if name not in intervals:
                    yield location, f"the time interval {name!r} is not defined"

    @model_validator(mode="after")
    def _read_templates(self, info: ValidationInfo) -> Self:
        directory = ((info.context or {}).get("directory") or Path()).absolute()
        self._template_patterns = tuple(str(Path(glob.escape(str(directory)), pattern)) for pattern in self.templates)
        self._template_texts = tuple(
            _read_template(Path(name))
            for pattern in self._template_patterns
            for name in sorted(glob.glob(pattern))  # noqa: PTH207 - Path.glob accepts no absolute patterns
            if not Path(name).is_dir()
        )
        return self


def _read_template(path: Path) -> str:
    try:
        return path.read_text(encoding="utf-8", errors="replace")
    except OSError as error:
        raise ValueError(f"templates: {path}: {error.strerror}") from error


def read_alertmanager_file(path: Path) -> AlertmanagerFile:
    """Read a file and its templates. Raises InvalidFile."""
    return read_document(path, AlertmanagerFile)


def default_alertmanager_file() -> AlertmanagerFile:
    """Return the configuration that applies without a file: one notification per incident, to the log."""
    # Validation would build the models of all integrations at each start.
    route = Route.model_validate({"receiver": "log", "group_by": ["spanhouse_incident"]})
    receiver = Receiver.model_construct(name="log", log_configs=(LogConfig(),))
    settings = GlobalSettings.model_construct(http_config=HttpConfig.model_construct())
    return AlertmanagerFile.model_construct(global_=settings, route=route, receivers=(receiver,))
