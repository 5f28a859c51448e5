"""The endpoints of the compliance list, and the job that raises its alerts."""

import asyncio
from contextlib import suppress

from pydantic import Field
from spanhouse_access.directory import Directory
from spanhouse_access.roles import Action
from spanhouse_monitors.condition import Condition
from spanhouse_monitors.leader import Leader
from spanhouse_query.documents import Documents
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import NoParameters, Parameters
from spanhouse_query.http_api.problems import Problem
from spanhouse_query.important_traces.marks import read_marks
from spanhouse_runtime.periodic import Job
from spanhouse_runtime.units import MILLISECOND_NS
from spanhouse_storage import Store, StoreError
from spanhouse_storage.rows import select_rows
from spanhouse_storage.table_watch import TableWatch

from spanhouse_server.compliance.access import AuditCheck, check_tokens
from spanhouse_server.compliance.configuration import check_login, check_retention, check_tls
from spanhouse_server.compliance.models import TITLES, ComplianceItem, ComplianceList, CompliancePolicy, ItemId, Result
from spanhouse_server.compliance.personal_data import PrivacyChecks
from spanhouse_server.configuration.settings import Settings
from spanhouse_server.privacy.endpoints import PrivacyApi

_KIND, _DOCUMENT_ID = "compliance policy", "policy"
_POLICIES = "SELECT tenant, content FROM documents FINAL WHERE kind = {kind:String}"
_INTERVAL = 120.0
_OLD_PINS = "tenant = {tenant:String} AND reason = 'pinned' AND ts < now() - toIntervalDay({days:UInt32})"


class PolicyParameters(Parameters):
    body: CompliancePolicy
    revision: int = Field(0, ge=0, description="The revision that was edited; 0 if no policy was ever saved.")


class ComplianceMonitor:
    """Examines the items for requests, and the required ones periodically. collects: whether this process does."""

    def __init__(
        self, settings: Settings, store: Store, directory: Directory, privacy: PrivacyApi, *, collects: bool
    ) -> None:
        self._settings = settings
        self._store = store
        self._directory = directory
        self._collects = collects
        self._documents = Documents(store.queries, _KIND)
        self._audit = AuditCheck(directory)
        self._privacy = PrivacyChecks(store, privacy)
        self._policies: dict[str, CompliancePolicy] = {}
        self._watch = TableWatch(store, "documents")
        self._is_saved = asyncio.Event()

    async def get_compliance(self, context: RequestContext, parameters: NoParameters) -> ComplianceList:
        document = await self._documents.latest(context.reader.tenant, _DOCUMENT_ID)
        policy = CompliancePolicy.model_validate_json(document.content or "{}")
        items = []
        for item, title in TITLES.items():
            state, summary, details = await self._examine(item, context, policy)
            items.append(ComplianceItem(id=item, title=title, state=state, summary=summary, details=list(details)))
        return ComplianceList(
            items=items,
            is_compliant=all(item.state == "passed" for item in items if item.id in policy.required),
            policy=policy,
            revision=document.revision,
            warnings=[] if self._settings.alerting else ["Alerting is off, so a violation raises no alert."],
        )

    async def save_compliance_policy(self, context: RequestContext, parameters: PolicyParameters) -> ComplianceList:
        content = parameters.body.model_dump_json()
        await self._documents.replace(context.reader.tenant, _DOCUMENT_ID, parameters.revision, content)
        self._is_saved.set()
        return await self.get_compliance(context, NoParameters())

    async def run(self, leader: Leader) -> None:
        """Report violations while this process leads, until the task is cancelled."""
        job = Job("examine the required items of compliance", lambda: self._report(leader))
        try:
            while True:
                with suppress(TimeoutError):
                    async with asyncio.timeout(_INTERVAL):
                        await self._is_saved.wait()
                self._is_saved.clear()
                if self._settings.alerting and leader.is_leading:
                    await job.attempt()
        finally:
            await self._audit.stop()

    async def _report(self, leader: Leader) -> None:
        if self._watch.has_changed():
            self._watch.begin()
            rows = await select_rows(self._store.queries, _POLICIES, {"kind": _KIND})
            self._policies = {row["tenant"]: CompliancePolicy.model_validate_json(row["content"]) for row in rows}
            self._watch.confirm()
        await leader.report_source("compliance", self._policies, self._find_violations)

    async def _find_violations(self, context: RequestContext) -> tuple[list[Condition], list[Condition]]:
        """Return the conditions of the required items that have failed, and of those that are unknown."""
        policy = self._policies.get(context.reader.tenant) or CompliancePolicy()
        conditions: dict[str, list[Condition]] = {"passed": [], "failed": [], "unknown": []}
        for item in dict.fromkeys(policy.required):
            result = await self._examine(item, context, policy)
            condition = Condition(
                labels={"alertname": "ComplianceViolation", "severity": "warning", "item": item},
                annotations={"summary": f"Compliance is violated: {TITLES[item]}", "description": result.summary},
                since=context.reader.now // MILLISECOND_NS,
                path="/privacy",
            )
            conditions[result.state].append(condition)
        return conditions["failed"], conditions["unknown"]

    async def _examine(self, item: ItemId, context: RequestContext, policy: CompliancePolicy) -> Result:
        try:
            match item:
                case "login":
                    return check_login(self._settings, collects=self._collects)
                case "tls":
                    return check_tls(self._settings)
                case "retention":
                    days = policy.max_retention_days
                    old_pins = await read_marks(context.reader, _OLD_PINS, days=days)
                    return check_retention(context.settings.retention, days, len(old_pins))
                case "privacy_rules":
                    return await self._privacy.check_rules(context)
                case "token_expiry":
                    return await check_tokens(self._directory, context.reader.tenant, context.identity.grants)
                case "audit_log":
                    return await self._audit.check()
                case "personal_data":
                    return await self._privacy.check_data(context)
        except (StoreError, Problem) as error:  # its message could quote a value
            return Result("unknown", f"The store could not answer ({type(error).__name__}).")


ENDPOINTS = [
    Endpoint("GET /compliance", ComplianceMonitor.get_compliance, "What an auditor asks", Action.READ_PRIVACY),
    Endpoint(
        "PUT /compliance",
        ComplianceMonitor.save_compliance_policy,
        "Select the required items of compliance",
        Action.CHANGE_PRIVACY,
        error_statuses=(403, 409, 413, 415),
        is_query=False,
    ),
]
