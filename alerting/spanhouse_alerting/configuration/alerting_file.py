"""The file of the option `alerting_file`, which names the other files and has the settings that they lack."""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Annotated, Self

from pydantic import AfterValidator, Field, SecretStr, ValidationInfo, model_validator
from spanhouse_runtime.config_file import Duration, Problem, Section, reject
from spanhouse_storage.tenant import tenant_of

from spanhouse_alerting.analysis import Baseline, Capacity, Count, Slo
from spanhouse_alerting.records.alert import Severity
from spanhouse_alerting.routing.alertmanager_file import AlertmanagerFile
from spanhouse_alerting.routing.policies import Escalation, Maintenance
from spanhouse_alerting.routing.router import Router
from spanhouse_alerting.rules import builtin_groups

OWN_TENANT = "_spanhouse"
_KEYS_OF_OTHER_FILES = {
    "groups": "a rule file, which `rule_files` names",
    **dict.fromkeys(
        ("route", "receivers", "inhibit_rules", "time_intervals", "templates"),
        "a separate file in the format of Alertmanager, which `config_file` names",
    ),
}


def _resolve(path: Path, info: ValidationInfo) -> Path:
    directory: Path | None = (info.context or {}).get("directory")
    return directory / path if directory else path


def _check_url(url: str) -> str:
    if not url.startswith(("http://", "https://")):
        raise ValueError("a URL must begin with http:// or https://")
    return url.rstrip("/")


def _check_tenant(name: str) -> str:
    try:
        return tenant_of(name)
    except ValueError:  # its message is about the HTTP header
        raise ValueError("a tenant has 1 to 64 letters, digits and . _ -") from None


def _check_builtin_rule(name: str) -> str:
    if all(rule.name != name for group in builtin_groups().values() for rule in group.rules):
        raise ValueError(f"there is no built-in rule {name!r}")
    return name


RelativePath = Annotated[Path, AfterValidator(_resolve)]
Url = Annotated[str, AfterValidator(_check_url)]
TenantName = Annotated[str, AfterValidator(_check_tenant)]


class Heartbeat(Section):
    """An address that is requested as long as rules are evaluated and their results are stored."""

    url: SecretStr | None = None
    url_file: RelativePath | None = None
    every: Duration = Field(60_000, ge=1000)

    @model_validator(mode="after")
    def _check_address(self) -> Self:
        if (self.url is None) == (self.url_file is None):
            raise ValueError("set either url or url_file")
        return self

    def read_url(self) -> str:
        """Return the address. Raises OSError."""
        if self.url_file:
            return self.url_file.read_text("utf-8-sig", "replace").strip()
        return self.url.get_secret_value() if self.url else ""


class TenantSection(Section):
    """The settings of one tenant. docs/reference/alerting.md explains the keys."""

    rule_files: tuple[RelativePath, ...] = ()
    config_file: RelativePath | None = None
    alertmanagers: tuple[Url, ...] = ()
    fallback: str = ""
    notification_timeout: Duration = 0
    heartbeat: Heartbeat | None = None
    maintenance: tuple[Maintenance, ...] = ()
    escalations: tuple[Escalation, ...] = ()
    slos: tuple[Slo, ...] = ()
    baselines: tuple[Baseline, ...] = ()
    capacities: tuple[Capacity, ...] = ()
    counts: tuple[Count, ...] = ()
    analysis: bool = True
    partition_alerts: bool = False
    builtin_rules: bool = True
    disabled_rules: tuple[Annotated[str, AfterValidator(_check_builtin_rule)], ...] = ()
    missing_data: Duration = 300_000
    query_offset: Duration = 10_000
    severities: dict[str, Severity] = Field(default_factory=dict)
    external_labels: dict[str, str] = Field(default_factory=dict)

    @model_validator(mode="before")
    @classmethod
    def _reject_keys_of_other_files(cls, keys: object) -> object:
        if isinstance(keys, dict):
            reject(((key,), f"this key belongs in {file}") for key, file in _KEYS_OF_OTHER_FILES.items() if key in keys)
        return keys

    @model_validator(mode="after")
    def _check_consistency(self) -> Self:
        if self.alertmanagers and (self.maintenance or self.escalations):
            raise ValueError("maintenance and escalations have no effect with alertmanagers, which route all alerts")
        names = [analysis.name for analysis in self.analyses]
        if repeated := {name for name in names if names.count(name) > 1}:
            raise ValueError(f"slos, baselines, capacities and counts need unique names: {min(repeated)!r} is repeated")
        return self

    def create_router(
        self, file: AlertmanagerFile, subscriptions: Mapping[str, Severity | None] | None = None
    ) -> Router:
        return Router(file, self.maintenance, self.escalations, subscriptions)

    def undefined_names(self, file: AlertmanagerFile) -> Iterator[Problem]:
        """Yield the references to receivers and time intervals that `config_file` lacks."""
        if self.fallback and self.fallback not in file.receivers_by_name:
            yield ("fallback",), f"config_file has no receiver {self.fallback!r}"
        for index, escalation in enumerate(self.escalations):
            if escalation.receiver not in file.receivers_by_name:
                yield ("escalations", index, "receiver"), f"config_file has no receiver {escalation.receiver!r}"
        for index, window in enumerate(self.maintenance):
            for name in window.time_intervals:
                if name not in file.intervals_by_name:
                    yield ("maintenance", index, "time_intervals"), f"config_file has no time interval {name!r}"

    @property
    def analyses(self) -> tuple[Slo | Baseline | Capacity | Count, ...]:
        return (*self.counts, *self.slos, *self.baselines, *self.capacities)

    @property
    def has_own_work(self) -> bool:
        """Whether something has to be done even if the tenant receives no data."""
        return bool(self.rule_files or self.analyses or self.heartbeat)


class AlertingFile(TenantSection):
    """The settings of all tenants. The keys at the top level apply to the tenant `default`.

    external_url: address of the web UI for links in notifications.
    """

    external_url: Url | None = None
    tenants: dict[TenantName, TenantSection] = Field(default_factory=dict)

    @model_validator(mode="after")
    def _check_default_tenant(self) -> Self:
        if "default" in self.tenants:
            raise ValueError("write the settings of the tenant `default` at the top level, not under `tenants`")
        return self

    @property
    def sections(self) -> dict[str, TenantSection]:
        """The settings by tenant. Alerts about Spanhouse itself go to the receivers of `default`, unless it has own."""
        routing = ("config_file", "alertmanagers", "fallback", "maintenance", "escalations", "external_labels")
        shared = (*routing, "notification_timeout", "builtin_rules", "disabled_rules")
        own = TenantSection.model_construct(**{key: getattr(self, key) for key in shared})
        return {"default": self, OWN_TENANT: own, **self.tenants}
