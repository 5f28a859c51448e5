"""The configuration of all tenants, which is read from `alerting_file` and the files that it names."""

import glob
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

import xxhash
from spanhouse_runtime.config_file import InvalidFile, describe_problems, read_document
from spanhouse_runtime.reloadable_file import ReloadableFile, expand_pattern
from spanhouse_storage.tenant import DEFAULT_TENANT

from spanhouse_alerting.configuration.alerting_file import OWN_TENANT, AlertingFile, TenantSection
from spanhouse_alerting.evaluation.evaluator import EvaluationOptions
from spanhouse_alerting.files.rule_file import RuleFile, RuleGroup
from spanhouse_alerting.notifier.destinations import Destinations
from spanhouse_alerting.records.alert import BUILTIN, SEVERITY_ALIASES
from spanhouse_alerting.routing.alertmanager_file import (
    AlertmanagerFile,
    default_alertmanager_file,
    read_alertmanager_file,
)
from spanhouse_alerting.routing.router import Router
from spanhouse_alerting.rules import builtin_groups
from spanhouse_alerting.templates import NotificationTemplates, TemplateError


@dataclass(frozen=True, slots=True)
class TenantConfig:
    """Everything that the files say about one tenant. groups: by `SOURCE;NAME`.

    warnings: probable mistakes. key_warnings: about valid keys of `config_file`, such as those without an effect.
    """

    settings: TenantSection
    groups: Mapping[str, RuleGroup]
    evaluation: EvaluationOptions
    alertmanager_file: AlertmanagerFile
    router: Router
    destinations: Destinations
    warnings: tuple[str, ...] = ()
    key_warnings: tuple[str, ...] = ()


class Configuration(ReloadableFile):
    """The configuration of all tenants. The constructor raises InvalidFile.

    url: address of the web UI, unless the file has another.
    digest: equal in processes whose files have equal contents.
    """

    def __init__(self, path: Path | None, url: str = "") -> None:
        self.path = path
        self._url = url
        super().__init__("alerting_file", [path] if path else [])

    @property
    def tenants(self) -> Mapping[str, TenantConfig]:
        """The tenants that have settings of their own."""
        return self._tenants

    @property
    def fallbacks(self) -> dict[str, str]:
        """The receiver `fallback` of each tenant that has one of its own."""
        return {tenant: section.fallback for tenant, section in self._sections.items() if section.fallback}

    def of(self, tenant: str) -> TenantConfig:
        if config := self._tenants.get(tenant):
            return config
        # Their only receiver is the log, but their alerts have links.
        return replace(self._other_tenants, evaluation=replace(self._other_tenants.evaluation, tenant=tenant))

    def _load(self) -> None:
        file = read_document(self.path, AlertingFile) if self.path else AlertingFile()
        url = file.external_url or self._url
        tenants = {tenant: self._load_tenant(section, url, tenant) for tenant, section in file.sections.items()}
        others = TenantSection(builtin_rules=file.builtin_rules, disabled_rules=file.disabled_rules)
        paths = [path for versions in self._versions.values() for path in versions]
        self.digest = _digest(paths)
        for tenant, config in tenants.items():
            tenants[tenant] = replace(config, warnings=tuple(self._find_empty_patterns(config.settings, paths)))
        self._tenants, self._other_tenants = tenants, self._load_tenant(others, url)
        self._sections = {"default": file, **file.tenants}

    def _find_empty_patterns(self, section: TenantSection, used_paths: Collection[Path]) -> Iterator[str]:
        """Yield a warning for each pattern of rule files without a match, with the unused YAML files next to it."""
        matches = {pattern: expand_pattern(pattern) for pattern in section.rule_files}
        rule_paths = {path for paths in matches.values() for path in paths}
        for pattern in (pattern for pattern, paths in matches.items() if not paths):
            neighbours = expand_pattern(self._watch(pattern.parent / "*.[yY]*[mM][lL]"))
            if unused := [path.name for path in neighbours if path not in used_paths]:
                names = ", ".join(unused[:3]) + (f" and {len(unused) - 3} more" if len(unused) > 3 else "")
                yield f"rule_files: {pattern} matches no file, but its directory has {names}"
            elif rule_paths.isdisjoint(neighbours):  # otherwise it is a second spelling, as in [*.yml, *.yaml]
                yield f"rule_files: {pattern} matches no file"

    def _load_tenant(self, section: TenantSection, url: str, tenant: str = "") -> TenantConfig:
        file = default_alertmanager_file()
        if section.config_file:
            file = read_alertmanager_file(self._watch(section.config_file))
            for pattern in file.template_patterns:
                self._watch(Path(pattern))
        location = ("tenants", tenant) if tenant != "default" else ()
        if problems := [((*location, *keys), reason) for keys, reason in section.undefined_names(file)]:
            raise InvalidFile(describe_problems(self.path, problems))
        destinations = create_destinations(
            section.config_file, file, url, section.fallback, tenant, timeout=section.notification_timeout
        )
        router = section.create_router(file)
        evaluation = EvaluationOptions(
            missing_data=section.missing_data,
            query_offset=section.query_offset,
            severities={**SEVERITY_ALIASES, **{name.lower(): value for name, value in section.severities.items()}},
            external_url=url,
            external_labels=section.external_labels,
            tenant=tenant,
        )
        groups = self._load_groups(section, tenant)
        key_warnings = tuple(describe_problems(section.config_file, file.warnings).splitlines())
        return TenantConfig(section, groups, evaluation, file, router, destinations, key_warnings=key_warnings)

    def _load_groups(self, section: TenantSection, tenant: str) -> dict[str, RuleGroup]:
        groups = _enabled_builtin_groups(section)
        if tenant == OWN_TENANT:  # the other rules are for applications, and would keep an idle process busy
            groups = {key: group for key, group in groups.items() if group.name.startswith("spanhouse")}
        for pattern in section.rule_files:
            # A pattern may match nothing, as in Prometheus. A plain name without a file is a mistake.
            paths = expand_pattern(self._watch(pattern))
            for path in paths if glob.has_magic(str(pattern)) else [pattern]:
                groups |= {f"{path};{group.name}": group for group in read_document(path, RuleFile).groups}
        for analysis in section.analyses if section.analysis else ():
            if group := analysis.rule_group():
                groups[f"analysis;{group.name}"] = group
        return groups


def create_destinations(
    path: Path | None,
    file: AlertmanagerFile,
    url: str = "",
    fallback: str = "",
    tenant: str = DEFAULT_TENANT,
    *,
    timeout: int = 0,
) -> Destinations:
    """Return the receivers of a file with their templates. Raises InvalidFile if a template is invalid."""
    receivers = {receiver.name: receiver for receiver in file.receivers}
    try:
        templates = NotificationTemplates(file.template_texts)
        for text in (text for _, route in file.route.walk() for text in route.labels.values()):
            templates.check(text)
        return Destinations(receivers, templates, url, fallback, tenant, timeout)
    except TemplateError as error:
        raise InvalidFile(f"{path}: {error}") from error


def _enabled_builtin_groups(section: TenantSection) -> dict[str, RuleGroup]:
    enabled = {}
    for group in builtin_groups().values() if section.builtin_rules else ():
        if rules := tuple(rule for rule in group.rules if rule.name not in section.disabled_rules):
            enabled[f"{BUILTIN};{group.name}"] = group.model_copy(update={"rules": rules})
    return enabled


def _digest(paths: Iterable[Path]) -> str:
    try:
        return xxhash.xxh3_64_hexdigest(b"\0".join(path.read_bytes() for path in paths))
    except OSError as error:
        raise InvalidFile(f"{error.filename}: {error.strerror}") from error
