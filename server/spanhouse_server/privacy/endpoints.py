"""Endpoints for the privacy rules of a tenant."""

from contextlib import suppress

from anyio import CapacityLimiter, to_thread
from pydantic import BaseModel, Field
from spanhouse_access.roles import Action
from spanhouse_collector.privacy.policy import PrivacyPolicy
from spanhouse_collector.privacy.review import review_rules
from spanhouse_collector.privacy.rewriting import Rewriter
from spanhouse_collector.privacy.rules import Rule, Rules
from spanhouse_collector.privacy.saved_rules import DOCUMENT_KIND, SOURCE, SavedRules, parse_saved_rules
from spanhouse_query.documents import Documents
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters, Parameters
from spanhouse_query.http_api.problems import invalid_body
from spanhouse_runtime.config_file import InvalidFile
from spanhouse_storage import Store

from spanhouse_server.privacy.findings import PersonalAttribute, find_personal
from spanhouse_server.privacy.preview import MAX_ATTRIBUTES, ItemCounts, PrivacyPreview, count_items, preview_rules
from spanhouse_server.privacy.sample import read_sample

DOCUMENT_ID = "rules"
_MAX_PATTERNS = 1000  # all tenants share the time of the collectors


class RulesText(BaseModel, extra="forbid"):
    """Privacy rules."""

    text: str = Field(max_length=20_000, description="A list in YAML, or empty.", examples=["- drop: user.id"])


class PreviewParameters(Parameters):
    body: RulesText


class SaveParameters(PreviewParameters):
    revision: int = Field(0, ge=0, description="The revision that was edited; 0 if no rules were ever saved.")


class RuleInForce(Answer):
    """A privacy rule."""

    origin: str = Field(description="`strict`, `privacy_file` or `saved`, and the line.", examples=["saved:1"])
    action: str
    target: str = Field(description="Its patterns or conditions.")


class PrivacyRules(Answer):
    """The rules of a tenant."""

    rules: list[RuleInForce] = Field(description="Those of the file, of the preset, and the saved ones.")
    text: str = Field(description="The saved rules.")
    revision: int
    warnings: list[str] = Field(description="About rules that probably have no effect.")


class PrivacyFindings(Answer):
    """What looks personal in a sample of recent data."""

    sampled: ItemCounts
    findings: list[PersonalAttribute]
    truncated: bool = Field(description="Whether there are more than 200.")


class PrivacyApi:
    """Examines one sample at a time. saved_rules: those that this process applies, if any."""

    def __init__(self, store: Store, policy: PrivacyPolicy, saved_rules: SavedRules | None) -> None:
        self._documents = Documents(store.queries, DOCUMENT_KIND)
        self._policy = policy
        self._saved_rules = saved_rules
        self._limiter = CapacityLimiter(1)

    async def get_privacy_rules(self, context: RequestContext, parameters: NoParameters) -> PrivacyRules:
        document = await self._documents.latest(context.reader.tenant, DOCUMENT_ID)
        rewriters = await to_thread.run_sync(self._list_rewriters, context.reader.tenant, document.content)
        rules = [_describe(rule) for rewriter in rewriters for rule in rewriter.rules.rules]
        text = document.content if document.content.strip() else ""
        saved = [rule for rewriter in rewriters for rule in rewriter.rules.rules if rule.origin.startswith(SOURCE)]
        warnings = self._policy.warnings(context.reader.tenant) + await to_thread.run_sync(review_rules, saved)
        if problem := self._policy.find_geo_problem(saved):
            warnings.append(problem)
        return PrivacyRules(rules=rules, text=text, revision=document.revision, warnings=warnings)

    async def save_privacy_rules(self, context: RequestContext, parameters: SaveParameters) -> PrivacyRules:
        await to_thread.run_sync(self._parse, parameters.body.text, limiter=self._limiter)
        content = parameters.body.text or "\n"  # an empty document counts as deleted, and has no revision
        await self._documents.replace(context.reader.tenant, DOCUMENT_ID, parameters.revision, content)
        if self._saved_rules:
            await self._saved_rules.refresh()
        return await self.get_privacy_rules(context, NoParameters())

    async def preview_privacy_rules(self, context: RequestContext, parameters: PreviewParameters) -> PrivacyPreview:
        rewriter = await to_thread.run_sync(self._parse, parameters.body.text, limiter=self._limiter)
        return await to_thread.run_sync(preview_rules, await read_sample(context), rewriter, limiter=self._limiter)

    async def find_personal_data(self, context: RequestContext, parameters: NoParameters) -> PrivacyFindings:
        document = await self._documents.latest(context.reader.tenant, DOCUMENT_ID)
        rewriters = await to_thread.run_sync(self._list_rewriters, context.reader.tenant, document.content)
        items, has_key = await read_sample(context), self._policy.key is not None
        findings = await to_thread.run_sync(find_personal, items, rewriters, has_key, limiter=self._limiter)
        is_truncated = len(findings) > MAX_ATTRIBUTES
        return PrivacyFindings(sampled=count_items(items), findings=findings[:MAX_ATTRIBUTES], truncated=is_truncated)

    def _list_rewriters(self, tenant: str, saved_text: str) -> list[Rewriter]:
        """Return the rules in force. Their hashes are not shown, so any key will do."""
        rewriters = [self._policy.configured_rewriter(tenant)]
        with suppress(InvalidFile):  # saved by another version; admins must still be able to correct the text
            rewriters.append(Rewriter(Rules(parse_saved_rules(saved_text, b"any"))))
        return [rewriter for rewriter in rewriters if rewriter and rewriter.rules.rules]

    def _parse(self, text: str) -> Rewriter:
        try:
            rules = parse_saved_rules(text, self._policy.key)
            if problem := self._policy.find_geo_problem(rules):
                raise InvalidFile(problem)
        except InvalidFile as error:
            raise invalid_body(str(error).replace(f"{SOURCE}:", "line ", 1), "text") from None
        if sum(len(rule.patterns) + sum(map(len, rule.conditions.values())) for rule in rules) > _MAX_PATTERNS:
            raise invalid_body(f"the rules can have {_MAX_PATTERNS:,} names and values; combine some with *", "text")
        return Rewriter(Rules(rules), geo_file=self._policy.geo_file)


def _describe(rule: Rule) -> RuleInForce:
    conditions = " and ".join(f"{key}: {', '.join(values)}" for key, values in rule.conditions.items())
    action = f"truncate to {rule.length}" if rule.action == "truncate" else rule.action
    return RuleInForce(origin=rule.origin, action=action, target=conditions or ", ".join(rule.patterns))


ENDPOINTS = [
    Endpoint("GET /privacy/rules", PrivacyApi.get_privacy_rules, "Privacy rules", Action.READ_PRIVACY, signals=()),
    Endpoint(
        "PUT /privacy/rules",
        PrivacyApi.save_privacy_rules,
        "Replace the saved privacy rules",
        Action.CHANGE_PRIVACY,
        error_statuses=(403, 409, 413, 415),
        is_query=False,
        signals=(),
    ),
    Endpoint("POST /privacy/preview", PrivacyApi.preview_privacy_rules, "Preview privacy rules", Action.READ_PRIVACY),
    Endpoint(
        "GET /privacy/findings",
        PrivacyApi.find_personal_data,
        "Data that looks personal",
        Action.READ_PRIVACY,
        has_environments=False,
    ),
]
