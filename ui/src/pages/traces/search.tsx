import "./traces.css";

import type { RefObject } from "preact";
import { useRef } from "preact/hooks";

import { useAnalysis } from "../../analyze/query";
import { AnalyzeTab, analysisInUrl } from "../../analyze/tab";
import { useReleases } from "../../api/releases";
import type { Traces } from "../../api/types";
import { displayName, formatCount, formatDuration } from "../../format";
import { Card } from "../../components/card";
import { ChartMenu } from "../../components/chart-menu";
import { ExplainLink } from "../../components/explain-link";
import { type PagedList, type PagedSource, usePagedList } from "../../components/paged-list";
import { Placeholder } from "../../components/placeholder";
import { ErrorNotice, Loading } from "../../components/query-content";
import { Tabs } from "../../components/tabs";
import { WarningsNotice } from "../../components/warnings-notice";
import { FacetLayout, FacetMenu } from "../../facets/facets";
import { PageActions } from "../../shell/slots";
import { SlowCodeCard } from "../../stacks/slow-code";
import { link, linkHere, parameter, setParameters } from "../../state/location";
import { range } from "../../state/range";
import { isTraceFilter, serviceInFilter } from "../../filter/conditions";
import { FilterField } from "../../filter/field";
import { TRACE_SCHEMA } from "../../filter/schemas";
import { OpenFileButton } from "../trace-file/open-file";
import { ColumnPicker } from "./column-picker";
import { addedColumns } from "./columns";
import { SpanFacets } from "./facets";
import { useHeatMap } from "./heat-map-query";
import { HeatMapView } from "./heat-map-view";
import { NoTraces } from "./no-traces";
import { TraceTable } from "./trace-table";
import { SpanDifferences } from "./span-differences";

const ORDERS = { recent: "Newest", duration: "Longest", errors: "Most errors", spans: "Most spans" } as const;
const PAGE_SIZE = 50;
const TRACES: PagedSource<Traces> = {
  path: "/api/v1/traces",
  ids: ({ traces }) => traces.map(({ trace_id }) => trace_id),
  join: (earlier, next) => ({ ...next, traces: [...earlier.traces, ...next.traces] }),
};
/** The placeholder is as high as the heat map, so that the list does not move. */
const HEAT_MAP_HEIGHT = 186;
const EXAMPLES = [
  ["slow requests to a service", 'service = "cart" and kind = server and duration > 250ms'],
  ["a value in any attribute or name", "order 4711"],
  ["failed requests", "http.response.status_code >= 500 or status = error"],
  ["requests to a route", 'http.route =~ "^/items"'],
  ["database queries other than SELECT", 'db.system.name exists and not operation =~ "^SELECT"'],
  ["errors below a service", '{service = "checkout"} >> {status = error}'],
] as const;

/** Return the hints that the filter field does not show. */
function otherHints({ hints, meta }: Traces): string[] {
  return hints.filter((hint) => !meta.hints?.some(({ message }) => message === hint));
}

/** Searches for traces with the filter and time range in the URL. */
export function SearchPage() {
  const filter = parameter("q");
  const sort = parameter("sort") || "recent";
  const showsAnalysis = parameter("view") === "analyze";
  const analysisParameters = analysisInUrl("spans");
  const analysis = useAnalysis(showsAnalysis ? analysisParameters : undefined);
  const listRef = useRef<HTMLDivElement>(null);
  const details = { columns: addedColumns().join(","), matching_span: filter && "true", entry: "true" };
  const source = showsAnalysis ? { ...TRACES, path: "" } : TRACES;
  const traces = usePagedList(source, { ...range.value, q: filter, sort, limit: PAGE_SIZE, ...details }, listRef);
  const { data, error, isLoading } = showsAnalysis ? analysis : traces;
  const hasFilterError = error?.parameter === "q";
  const facets = <SpanFacets q={filter} />;
  const tabs = [
    { title: "List", href: linkHere({ view: "" }), isCurrent: !showsAnalysis },
    { title: "Analyze", href: linkHere({ view: "analyze" }), isCurrent: showsAnalysis },
  ];
  return (
    <>
      <PageActions>
        <OpenFileButton />
      </PageActions>
      <FilterField
        filter={filter}
        schema={TRACE_SCHEMA}
        placeholder={'A value such as 4711, or a filter such as service = "cart" and duration > 250ms'}
        examples={EXAMPLES}
        error={hasFilterError ? error : undefined}
        hints={isLoading ? undefined : data?.meta.hints}
      >
        <FacetMenu facets={facets} />
      </FilterField>
      {!hasFilterError && (
        <FacetLayout facets={facets}>
          <Tabs tabs={tabs} />
          {showsAnalysis ? (
            <AnalyzeTab parameters={analysisParameters} query={analysis} />
          ) : (
            <div>
              <Latency filter={filter} />
              <TraceList {...{ filter, sort, traces, listRef }} />
            </div>
          )}
        </FacetLayout>
      )}
    </>
  );
}

/** The heat map, and what the selected spans have in common. */
function Latency({ filter }: { filter: string }) {
  const service = serviceInFilter(filter);
  const heatMap = useHeatMap(filter);
  const { releases } = useReleases(service ? [service] : []);
  const title = service ? `Latency of requests to ${displayName(service)}` : "Request latency";
  const heatMapActions = (
    <>
      <ExplainLink service={service} operation={heatMap.selection.operation} />
      <ChartMenu title="Heat map" panel={{ type: "heatmap", ...heatMap.selection }} />
    </>
  );
  return (
    <>
      {!heatMap.data && !heatMap.error && !isTraceFilter(filter) && (
        <Card title={title} class="latency loading">
          <Placeholder height={HEAT_MAP_HEIGHT} />
        </Card>
      )}
      {heatMap.data && !heatMap.error && heatMap.data.rows.length > 0 && (
        <Card title={title} class="latency" actions={heatMapActions}>
          <HeatMapView map={heatMap.data} filter={heatMap.filter} releases={releases} />
        </Card>
      )}
      {service && !isTraceFilter(filter) && <SlowCodeCard key={filter} service={service} filter={filter} />}
      {!isTraceFilter(filter) && (
        <SpanDifferences filter={filter} heatMap={heatMap.isLoading ? undefined : heatMap.data} />
      )}
    </>
  );
}

interface ListProps {
  filter: string;
  sort: string;
  traces: PagedList<Traces>;
  listRef: RefObject<HTMLDivElement | null>;
}

function TraceList({ filter, sort, traces, listRef }: ListProps) {
  const { data, error, isLoading } = traces;
  const showNewTraces = () => {
    traces.reset();
    window.scrollTo(0, 0);
  };
  return (
    <>
      {error && <ErrorNotice error={error} />}
      {error?.parameter === "columns" && (
        <button type="button" onClick={() => setParameters({ columns: addedColumns().slice(0, -1).join(",") })}>
          Remove the last column
        </button>
      )}
      <WarningsNotice answer={data} />
      {!data && !error && <Loading>Searching for traces…</Loading>}
      {data && (
        <section
          class={isLoading ? "query-content stale" : "query-content"}
          aria-busy={isLoading}
          aria-label="Found traces"
        >
          <div class="search-summary">
            <p role="status">
              <strong>
                {data.traces.length.toLocaleString()} of {data.total.toLocaleString()}
                {data.total_exact ? "" : " or more"}
              </strong>{" "}
              {data.total === 1 ? "trace" : "traces"}{" "}
              <span class="quiet">
                · {formatDuration(data.meta.elapsed_ms * 1e6)} · {formatCount(data.meta.rows_read)} rows read
              </span>
            </p>
            <div class="tools">
              <div class="choice" role="group" aria-label="Order">
                {Object.entries(ORDERS).map(([name, title]) => (
                  <button
                    key={name}
                    type="button"
                    aria-pressed={sort === name}
                    onClick={() => setParameters({ sort: name })}
                  >
                    {title}
                  </button>
                ))}
              </div>
              <ColumnPicker />
              <a class="button" href={link("/traces/kept")} title="Pinned traces, and others that stay for longer">
                Kept traces
              </a>
            </div>
          </div>
          {data.traces.length > 0 ? (
            <div ref={listRef}>
              <div class="new-traces">
                {traces.hasNewItems && (
                  <button type="button" class="main" onClick={showNewTraces}>
                    Show new traces
                  </button>
                )}
              </div>
              <TraceTable traces={data.traces} opensAtMatch={filter !== ""} isLoading={isLoading} />
            </div>
          ) : (
            <NoTraces filter={filter} hints={otherHints(data)} freshness={data.meta.freshness} />
          )}
          <p class="tools">
            {data.cursor && (
              <button type="button" disabled={isLoading} onClick={traces.loadMore}>
                Show {PAGE_SIZE} more
              </button>
            )}
            {traces.isExtended && (
              <button type="button" onClick={traces.reset}>
                Back to the first {PAGE_SIZE}
              </button>
            )}
          </p>
        </section>
      )}
    </>
  );
}
