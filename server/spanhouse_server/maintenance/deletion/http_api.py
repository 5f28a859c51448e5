"""The endpoints that show and delete a selection. It travels in the body, which no log and no trace records."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, nullcontext
from functools import partial
from typing import Self

from pydantic import Field, field_validator, model_validator
from spanhouse_access.audit.records import Event
from spanhouse_access.errors import Forbidden
from spanhouse_access.roles import Action
from spanhouse_alerting.commits import quotes
from spanhouse_collector import Collector
from spanhouse_collector.signals import SIGNALS
from spanhouse_monitors.upstream.services import empty_settled_revisions
from spanhouse_query.filters import ast
from spanhouse_query.filters.condition import node_condition, read_stored_attributes
from spanhouse_query.filters.text_search import has_all_spellings
from spanhouse_query.http_api.answers import Answer
from spanhouse_query.http_api.endpoint import Endpoint, RequestContext
from spanhouse_query.http_api.parameters import Parameters
from spanhouse_query.http_api.problems import Problem, conflict, invalid_body
from spanhouse_query.trace_ids import parse_trace_id
from spanhouse_storage.damage.repair import remove_files
from spanhouse_storage.deletion.mutations import LIMITS, OF_TENANT, Mutations
from spanhouse_storage.deletion.rollups import count_operations, count_series
from spanhouse_storage.deletion.selection import Selection
from spanhouse_storage.deletion.steps import delete_selection
from spanhouse_storage.errors import QueryTooLarge
from spanhouse_storage.promotion.files import PromotionFiles
from starlette.responses import Response

from spanhouse_server.maintenance.deletion.damaged_parts import find_damaged_parts
from spanhouse_server.maintenance.deletion.filters import (
    SUBJECTS,
    find_texts,
    parse_filters,
    select_filtered,
)
from spanhouse_server.maintenance.deletion.kept_maps import find_paths_in_copies
from spanhouse_server.maintenance.deletion.own_traces import find_own_traces
from spanhouse_server.maintenance.deletion.quarantine import QuarantineSearch
from spanhouse_server.maintenance.deletion.waiting_data import (
    find_data_directory,
    forget_collectors,
    require_collectors,
    store_waiting_data,
)
from spanhouse_server.maintenance.maintenance import PROGRESS_MEDIA_TYPES, Maintenance, Report

_TOO_LARGE = "the filter is too large; delete in several steps, each with fewer conditions and values"


class DeletionRequest(Parameters):
    """What to delete in the tenant of the request. Exactly one of the first four fields is required."""

    traces: list[str] | None = Field(None, min_length=1, max_length=1000, description="Complete ids of traces.")
    where: str | None = Field(None, min_length=1, description="Filter for spans, log records and labels of metrics.")
    service: str | None = Field(None, min_length=1, description="A service, with its metrics and rollups.")
    tenant: str | None = Field(None, min_length=1, description="The tenant of the request, to delete all its data.")
    lost_collectors: list[str] = Field(
        default_factory=list,
        max_length=1000,
        description="Collectors whose data directory is gone, so that no deletion waits for them again.",
    )

    @field_validator("traces")
    @classmethod
    def _parse_ids(cls, texts: list[str] | None) -> list[str] | None:
        for text in texts or ():
            if not int(parse_trace_id(text) or "0", 16):  # log records without a trace have the id 0
                raise ValueError(f"{text!r:.80} is not the complete id of a trace")
        return texts and [str(parse_trace_id(text)) for text in texts]

    @model_validator(mode="after")
    def _require_one(self) -> Self:
        selectors = self.model_fields_set - {"lost_collectors"}
        if len(selectors) != 1 or not self.model_dump(include=selectors, exclude_none=True):
            raise ValueError("give exactly one of traces, where, service and tenant")
        return self


class DeletionParameters(Parameters):
    body: DeletionRequest


class DeletionAnswer(Answer):
    """The selected data, counted before it is deleted."""

    tenant: str
    spans: int
    log_records: int
    important_copies: int = Field(description="Copies of spans and log records for `retention_important`.")
    metric_series: int
    operations: int = Field(description="Operations that lose their rollups.")
    quarantine_entries: int
    damaged_parts: int = Field(
        default=0, description="Parts that are set aside. They cannot be searched, so all are deleted."
    )
    services: list[str] = Field(description="The services of the spans and log records.")
    notes: list[str] = Field(description="What the deletion does not reach, and which damaged parts it removes.")


async def preview_deletion(
    maintenance: Maintenance, context: RequestContext, parameters: DeletionParameters
) -> Response:
    return await _run(maintenance, context, parameters.body, delete=False)


async def delete_data(maintenance: Maintenance, context: RequestContext, parameters: DeletionParameters) -> Response:
    return await _run(maintenance, context, parameters.body, delete=True)


async def _run(
    maintenance: Maintenance, context: RequestContext, request: DeletionRequest, *, delete: bool
) -> Response:
    store, directory = maintenance.store, find_data_directory(maintenance)
    was_embedded = store.is_embedded
    selection, quarantine = await _select(context, request)
    quarantine.has_all_tenants = context.access.authorization.allows(context.identity, Action.MANAGE_DATA, None)
    if (lost := request.lost_collectors) and not quarantine.has_all_tenants:
        raise Forbidden("only an admin of all tenants may declare a collector lost")

    async def search_quarantine(*, delete: bool) -> None:
        if directory:
            await asyncio.to_thread(quarantine.run, directory.quarantine, delete=delete)

    def refuse_promotion() -> None:
        """Fail if a promotion could copy deleted data again. It may be interrupted, or begin during the deletion."""
        progress = PromotionFiles(directory).read_progress() if directory else None
        if store.is_embedded != was_embedded or (progress and progress.has_switched and not progress.has_ended):
            raise conflict("`spanhouse promote` is copying the data; repeat the deletion when it has ended")

    @asynccontextmanager
    async def pause(collector: Collector | None) -> AsyncIterator[None]:
        async with collector.pause() if collector else nullcontext():
            refuse_promotion()
            yield

    async def work(report: Report) -> DeletionAnswer:
        refuse_promotion()
        async with maintenance.exporting() as collector:
            with closing(store.open_pool(2, LIMITS)) as pool:
                mutations = Mutations(pool, selection)
                removable, damage_notes = await find_damaged_parts(
                    store, mutations, may_remove=quarantine.has_all_tenants
                )
                await require_collectors(pool, lost)
                store_data = partial(store_waiting_data, maintenance, collector, pool, lost, report)
                other_collectors = await store_data()
                await search_quarantine(delete=False)
                try:
                    answer = await _count(mutations, quarantine)
                except QueryTooLarge as error:
                    if request.where:
                        raise invalid_body(f"{_TOO_LARGE} ({error})", "where") from None
                    raise
                answer.damaged_parts = len(removable)
                answer.notes += damage_notes
                if names := ", ".join(state.name for state in other_collectors if state.quarantine_entries):
                    answer.notes.append(f"Other collectors have quarantined data; repeat this on {names}.")
                if request.where and not quarantine.texts:
                    await _refuse_everything(mutations, answer)
                if directory and directory.promoted_engine.exists():
                    answer.notes.append(f"{directory.promoted_engine} still has the data from before the promotion.")
                if others := [name for name, _ in maintenance.settings.members if name != maintenance.settings.member]:
                    answer.notes.append(f"Other members have their own data; repeat this on {', '.join(others)}.")
                if delete:
                    await _record(context, request, answer)
                    await forget_collectors(pool, lost)
                    await search_quarantine(delete=True)
                    if quarantine.matching:  # a retry may have moved an entry to the WAL
                        await store_data()
                    await remove_files(store, pool, removable)
                    await empty_settled_revisions(mutations)
                    await delete_selection(store, mutations, quotes, lambda: pause(collector), report)
                    texts = [()] if request.tenant else quarantine.texts
                    if own_traces := await find_own_traces(pool, selection.tenant, texts, store_data):
                        await delete_selection(store, own_traces, quotes, lambda: pause(collector), report)
                refuse_promotion()
                return answer

    return await maintenance.run(context, "deletion", work)


async def _select(context: RequestContext, request: DeletionRequest) -> tuple[Selection, QuarantineSearch]:
    tenant = context.reader.tenant
    if request.where is not None:
        filters = parse_filters(request.where)
        paths: set[ast.Attribute] = set()
        try:
            for signal, node in filters.items():  # checks its size and its regular expressions
                await node_condition(context.reader, node, request.where, SUBJECTS[signal])
                paths.update((await read_stored_attributes(context.reader, node, SUBJECTS[signal])).paths)
                paths.update(await find_paths_in_copies(context.reader, signal, node))
        except Problem as problem:
            raise invalid_body(f"invalid filter: {problem.detail}", "where") from None
        return select_filtered(tenant, filters, paths), QuarantineSearch(tenant, filters, find_texts(filters))
    if request.traces is not None:
        filters = dict.fromkeys(SUBJECTS, ast.In(ast.Field("trace_id"), tuple(request.traces)))
        ids = [[bytes.fromhex(trace_id)] for trace_id in request.traces]
        return Selection.of_traces(tenant, request.traces), QuarantineSearch(tenant, filters, ids)
    if request.service is not None:
        filters = dict.fromkeys(SIGNALS, ast.Compare(ast.Field("service"), "=", request.service))
        return Selection.of_service(tenant, request.service), QuarantineSearch(tenant, filters, [[request.service]])
    if request.tenant != tenant:
        raise invalid_body(f"the request is for the tenant {tenant}; name the same one in X-Scope-OrgID", "tenant")
    return Selection.of_tenant(tenant), QuarantineSearch(tenant, dict.fromkeys(SIGNALS, ast.Everything()), [])


async def _count(mutations: Mutations, quarantine: QuarantineSearch) -> DeletionAnswer:
    counts, services = Counter[str](), set[str]()
    for table, condition in mutations.selection.items.items():
        sql = f"SELECT service, count() AS items FROM {table} WHERE {OF_TENANT} AND ({condition}) GROUP BY service"
        for row in await mutations.select(sql):
            counts[table] += row["items"]
            services.add(row["service"])
    names = {"traces": "spans", "logs": "log records"}
    notes = [f"The filter does not apply to {names[signal]}." for signal in names if signal not in quarantine.filters]
    notes += [
        f"The filter cannot be checked on all of the quarantine entry {entry}; `spanhouse quarantine drop` removes it."
        for entry in sorted(quarantine.undecided)
    ]
    if not all(has_all_spellings(text) for texts in quarantine.texts for text in texts if isinstance(text, str)):
        notes.append("The text is too long to be found with all escapes; repeat this with a shorter part of it.")
    series_counts = await count_series(mutations)
    return DeletionAnswer(
        tenant=mutations.selection.tenant,
        spans=counts["spans_v2"],
        log_records=counts["logs"],
        important_copies=counts["important_spans"] + counts["important_logs"],
        metric_series=sum(series_counts.values()),
        operations=await count_operations(mutations),
        quarantine_entries=len(quarantine.matching),
        services=sorted(services.union(series_counts)),
        notes=notes,
    )


async def _refuse_everything(mutations: Mutations, answer: DeletionAnswer) -> None:
    for table, condition in mutations.selection.items.items():
        if await mutations.select(f"SELECT 1 AS other FROM {table} WHERE {OF_TENANT} AND NOT ({condition}) LIMIT 1"):
            return
    if answer.spans or answer.log_records:
        raise invalid_body("the filter matches everything; if you mean that, delete the service or the tenant", "where")


async def _record(context: RequestContext, request: DeletionRequest, answer: DeletionAnswer) -> None:
    """Add the size of a deletion to the audit log. A filter is left out, because it can contain the deleted data."""
    subject = "by filter" if request.where else request.model_dump_json(exclude_defaults=True)
    target = f"spans: {answer.spans}, log records: {answer.log_records}, series: {answer.metric_series}, {subject}"
    event = Event.of(context.identity, "delete_data", tenant=answer.tenant, target=target)
    await context.access.directory.audit.record(event, is_essential=True)


ENDPOINTS = [
    Endpoint(
        route,
        handler,
        summary,
        Action.MANAGE_DATA,
        response_model=DeletionAnswer,
        media_types=PROGRESS_MEDIA_TYPES,
        error_statuses=(409,),
        is_query=False,
    )
    for route, handler, summary in (
        ("POST /deletions/preview", preview_deletion, "Count what a deletion would remove"),
        ("POST /deletions", delete_data, "Delete traces, filtered spans and log records, a service or a tenant"),
    )
]
