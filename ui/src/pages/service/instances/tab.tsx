import { keyText } from "../../../analyze/groups";
import { ANALYZE_PATH, type Analysis, MIN_PAUSE_MS } from "../../../analyze/query";
import type { QueryParameters } from "../../../api/client";
import { type Fetch, useLoad, useQuery } from "../../../api/query";
import { useReleases } from "../../../api/releases";
import type { AttributesAnswer, PodsAnswer } from "../../../api/schemas";
import type { LatencyOverTime, Metrics } from "../../../api/types";
import { PlaceholderRows } from "../../../components/placeholder";
import { ErrorNotice, QueryContent } from "../../../components/query-content";
import { RedCharts } from "../../../components/red-charts";
import { matchesSearch, SearchField, searchText } from "../../../components/search-field";
import { serviceColour } from "../../../components/service-colour";
import { FAAS_INSTANCE } from "../../../conventions";
import { joinConditions, spanFilter } from "../../../filter/conditions";
import { formatTime, plural } from "../../../format";
import { range } from "../../../state/range";
import { GroupTable } from "./group-table";
import { type Group, MEASURES, markOutliers } from "./outliers";
import { Pods } from "./pods";
import { RuntimeCharts } from "./runtime-charts";
import { StorageCharts } from "./storage-charts";

/** The attribute with the most values identifies instances. Names come first, because ids are often random. */
const INSTANCE_KEYS = ["k8s.pod.name", "host.name", "service.instance.id", ...FAAS_INSTANCE, "container.id"];
const SHARED_KEYS = [
  { title: "Zone", key: "cloud.availability_zone" },
  { title: "Version", key: "service.version" },
];
const MAX_LINES = 8;

type KeyColumn = (typeof SHARED_KEYS)[number];

const PACE = { minPauseMs: MIN_PAUSE_MS };

/** Compares the instances, zones and versions of a service. Tables and charts wait only for the attributes to group by. */
export function ServiceInstances({ service }: { service: string }) {
  const scope = spanFilter(service);
  const parameters = { ...range.value, service, limit: 1000 };
  const attributes = useQuery<AttributesAnswer>("/api/v1/attributes", parameters, PACE);
  const metrics = useQuery<Metrics>("/api/v1/metrics", parameters, PACE);
  const pods = useQuery<PodsAnswer>(`/api/v1/services/${encodeURIComponent(service)}/pods`, range.value, PACE);

  const keys = attributes.data && selectKeys(attributes.data);
  const tables = useLoad(
    keys ? JSON.stringify([parameters, keys]) : "",
    (fetch) => loadTables(keys!, parameters, fetch),
    PACE,
  );
  const [instances, ...others] = tables.data ?? [];
  const matches = instances?.groups.filter(({ keys }) => matchesSearch(keys.map(keyText).join(" "))) ?? [];
  const markedNames = matches.filter(({ mark }) => mark).map(({ keys }) => keyText(keys[0]!));
  // Otherwise each chart selects its highest lines, which reveals a leak before requests suffer.
  const selectsLines = searchText() !== "" || (markedNames.length > 0 && matches.length > MAX_LINES);
  const q = joinConditions([scope, selectsLines ? chartedCondition(matches) : ""]);
  const group_by = keys && `resource.${instances?.key ?? keys.instance[0]}`;
  // A search selects its lines from the table.
  const selection = group_by && (matches.length > 0 || !searchText()) ? { q, group_by, limit: MAX_LINES } : undefined;
  const latency = useQuery<LatencyOverTime>(
    selection ? "/api/v1/latency" : "",
    { ...range.value, service, ...selection, spans: "entry" },
    PACE,
  );
  const { releases } = useReleases(selection ? [service] : []);
  const lineStyle = (name: string) => ({
    colour: serviceColour(name),
    isMuted: markedNames.length > 0 && !markedNames.includes(name),
  });
  return (
    <div class="stack service-page">
      <div class="tools">
        <SearchField label="Search instances" isMainFilter />
        <span class="quiet">{instances && describeInstances(instances, matches)}</span>
      </div>
      {pods.error ? <ErrorNotice error={pods.error} /> : pods.data && <Pods {...pods.data} />}
      <QueryContent
        query={{ ...tables, error: attributes.error ?? tables.error }}
        placeholder={<PlaceholderRows count={3} />}
      >
        {() =>
          matches.length > 0 && (
            <div class="stack">
              {[{ titles: instances!.titles, groups: matches }, ...others].map(({ titles, groups }) => (
                <GroupTable key={titles[0]} {...{ titles, groups, scope }} />
              ))}
            </div>
          )
        }
      </QueryContent>
      {selection && <RedCharts query={latency} selection={{ service, ...selection }} {...{ releases, lineStyle }} />}
      {selection && <RuntimeCharts query={metrics} {...{ selection, lineStyle }} />}
      {selection && <StorageCharts {...{ service, q }} isNarrowed={selectsLines} maxLines={MAX_LINES} />}
    </div>
  );
}

/** Return the attributes that may identify instances, the best first, and the columns that these have in common. */
function selectKeys({ attributes }: AttributesAnswer) {
  const resource = attributes.filter(({ scope }) => scope === "resource");
  const countValues = (key: string) => resource.find(({ name }) => name === key)?.values ?? 0;
  const instance = INSTANCE_KEYS.filter(countValues).sort((a, b) => countValues(b) - countValues(a));
  return {
    instance: instance.length ? instance : ["service.instance.id"],
    shared: SHARED_KEYS.filter(({ key }) => countValues(key) > 0),
    varying: SHARED_KEYS.filter(({ key }) => countValues(key) > 1),
  };
}

/** Load the table of instances, and those of zones and versions if there are several. */
function loadTables(
  { instance, shared, varying }: ReturnType<typeof selectKeys>,
  parameters: QueryParameters,
  fetch: Fetch,
) {
  async function load(...columns: KeyColumn[]) {
    const group_by = columns.map((column) => `resource.${column.key}`).join(",");
    const answer = await fetch<Analysis>(ANALYZE_PATH, { ...parameters, spans: "entry", group_by, measure: MEASURES });
    return { ...answer, key: columns[0]!.key, titles: columns.map(({ title }) => title), groups: markOutliers(answer) };
  }

  // The attributes include those of metrics, such as the pods of Kubernetes, which the spans may lack.
  async function loadInstances([key, ...others]: string[]): ReturnType<typeof load> {
    const table = await load({ title: "Instance", key: key! }, ...shared);
    const isMissing = table.groups.length > 0 && table.groups.every(({ keys }) => keys[0] === null);
    return isMissing && others.length > 0 ? loadInstances(others) : table;
  }
  return Promise.all([loadInstances(instance), ...varying.map((column) => load(column))]);
}

function describeInstances(
  { group_by, other, other_groups, meta }: Omit<Analysis, "groups">,
  matches: readonly Group[],
): string {
  const notes = [
    `${plural(new Set(matches.map(({ keys }) => keys[0])).size, "instance")} with requests, by ${group_by[0]}.`,
    matches.some(({ keys }) => keys[0] === null) && "Set this attribute to tell the instances in “(none)” apart.",
    other && `${other_groups} more with fewer requests are left out.`,
    matches.length > MAX_LINES && `Charts show up to ${MAX_LINES}.`,
    meta.kept_from && `Spans before ${formatTime(meta.kept_from)} are deleted.`,
  ];
  return notes.filter(Boolean).join(" ");
}

/** Return the filter for the worst instances, with room for two unmarked ones to compare them with. */
function chartedCondition(groups: readonly Group[]): string {
  const unmarked = groups.filter(({ mark }) => !mark);
  const marked = groups.filter(({ mark }) => mark).slice(0, MAX_LINES - Math.min(2, unmarked.length));
  const conditions = [...marked, ...unmarked].slice(0, MAX_LINES).flatMap(({ q }) => q ?? []);
  // Sorted, so that a change of their ranks loads nothing.
  return conditions.sort().join(" or ");
}
