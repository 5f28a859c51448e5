"""The items about privacy rules, and about recent data that looks personal."""

from collections import defaultdict
from dataclasses import dataclass, field

from spanhouse_collector.privacy.scrubbing import scrub_text
from spanhouse_query.http_api.endpoint import RequestContext
from spanhouse_query.http_api.parameters import NoParameters
from spanhouse_runtime.units import HOUR_NS
from spanhouse_storage import Store

from spanhouse_server.compliance.models import Result
from spanhouse_server.privacy.endpoints import PrivacyApi


@dataclass(slots=True)
class _Sightings:
    """When a sample last had an attribute of a service. version: changes with the rules, and with each deletion."""

    version: object
    times: dict[tuple[str, str], int] = field(default_factory=dict)


class PrivacyChecks:
    """Remembers findings for an hour, because a rare attribute is missing from most samples."""

    def __init__(self, store: Store, privacy: PrivacyApi) -> None:
        self._store = store
        self._privacy = privacy
        self._sightings: dict[str, _Sightings] = {}

    async def check_rules(self, context: RequestContext) -> Result:
        answer = await self._privacy.get_privacy_rules(context, NoParameters())
        count = sum(rule.action != "keep" for rule in answer.rules)
        return Result("passed" if count else "failed", f"Rules that change or drop data: {count:,}.")

    async def check_data(self, context: RequestContext) -> Result:
        tenant, now = context.reader.tenant, context.reader.now
        rules = await self._privacy.get_privacy_rules(context, NoParameters())
        version = (rules.rules, self._store.deletions)
        sample = await self._privacy.find_personal_data(context, NoParameters())

        sightings = self._sightings.get(tenant)
        if sightings is None or sightings.version != version:
            sightings = self._sightings[tenant] = _Sightings(version)
        sightings.times = {key: time for key, time in sightings.times.items() if time > now - HOUR_NS}
        for finding in sample.findings:
            if not finding.is_covered:
                name = scrub_text(finding.name)  # a key can contain a value
                sightings.times |= {(name, service): now for service in finding.services}

        if sightings.times:
            return _describe_failure(sightings, is_truncated=sample.truncated)
        if not any(sample.sampled.model_dump().values()):
            return Result("unknown", "There is no data of the last day.")
        if sample.findings:
            return Result("passed", "Rules cover all that looks personal in a sample. They do not change earlier data.")
        return Result("passed", "Nothing looks personal in a sample of recent data.")


def _describe_failure(sightings: _Sightings, *, is_truncated: bool) -> Result:
    services = defaultdict(list)
    for name, service in sorted(sightings.times):
        services[name].append(service)
    count = f"at least {len(services):,}" if is_truncated else f"{len(services):,}"
    details = tuple(f"{name}: {', '.join(names)}" for name, names in services.items())
    return Result(
        "failed", f"Attributes that looked personal in the last hour, and that no rule covers: {count}.", details
    )
