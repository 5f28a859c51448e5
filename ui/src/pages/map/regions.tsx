import { useQuery } from "../../api/query";
import { formatCount, formatDuration, formatPercent, formatTime } from "../../format";
import { Name } from "../../components/name";
import { ParameterSelect } from "../../components/parameter-select";
import { QueryContent } from "../../components/query-content";
import { StateLabel } from "../../components/state";
import { type Column, Table } from "../../components/table";
import { ServiceLink } from "../../components/service-link";
import { parameter, setParameters } from "../../state/location";
import { range } from "../../state/range";
import { LinkQuality } from "./link-quality";
import type { Region, Topology, TopologyNode } from "./types";
import "./regions.css";

const GROUPINGS = [
  { name: "", title: "Region" },
  { name: "cloud.availability_zone", title: "Zone" },
  { name: "host.name", title: "Host" },
] as const;

/** Each request matches the spans of two periods, so it is repeated less often than others. */
const PAUSE_MS = 30_000;
const LATENCY_LIMITS = ["100ms", "200ms", "500ms", "1s", "5s"];
const WORST_FIRST = ["failing", "silent", "slower", "unknown", "healthy"];

/** The instances of services by region, and their health. */
export function Regions() {
  const grouping = parameter("region_by");
  const title = GROUPINGS.find(({ name }) => name === grouping)?.title ?? grouping;
  const parameters = { ...range.value, region_by: grouping, slow: parameter("slow") };
  const query = useQuery<Topology>("/api/v1/topology", parameters, { minPauseMs: PAUSE_MS });
  return (
    <>
      <div class="map-tools">
        <div class="choice" role="group" aria-label="Group by">
          {GROUPINGS.map(({ name, title }) => (
            <button
              key={name}
              type="button"
              aria-pressed={grouping === name}
              onClick={() => setParameters({ region_by: name })}
            >
              {title}
            </button>
          ))}
        </div>
        <ParameterSelect label="Slower from a p95 of" name="slow" values={LATENCY_LIMITS} empty="twice the usual" />
      </div>
      <QueryContent query={query}>
        {({ nodes, edges, regions, partitions }) => {
          const instances = nodes
            .filter((node) => node.type === "service")
            .sort((first, second) => WORST_FIRST.indexOf(first.state) - WORST_FIRST.indexOf(second.state));
          if (!instances.length) return <p class="notice">No service instance sent spans in this time range.</p>;
          return (
            <>
              {partitions.map(({ parts, last_minute }) => (
                <p key={last_minute} class="notice problem" role="alert">
                  Network partition since {formatTime(last_minute)}: {parts.map((part) => part.join(", ")).join(" | ")}
                </p>
              ))}
              <ul class="regions">
                {regions.map((region) => (
                  <RegionCard key={region.region} region={region} grouping={title} />
                ))}
              </ul>
              <Table caption="Instances" columns={COLUMNS} rows={instances} rowKey={(instance) => instance.name} />
              <LinkQuality nodes={nodes} edges={edges} />
            </>
          );
        }}
      </QueryContent>
    </>
  );
}

function RegionCard({ region, grouping }: { region: Region; grouping: string }) {
  return (
    <li class="card">
      <h2>
        {region.region ?? `No ${grouping.toLowerCase()}`} <StateLabel state={region.status} />
      </h2>
      <dl>
        <dt>Healthy</dt>
        <dd>
          {region.healthy_peers} of {region.total_peers}
        </dd>
        <dt>Working connections</dt>
        <dd>{formatPercent(region.connectivity)}</dd>
        {region.cross_region_health !== null && (
          <>
            <dt>To other regions</dt>
            <dd>{formatPercent(region.cross_region_health)}</dd>
          </>
        )}
      </dl>
    </li>
  );
}

function locationText({ location }: TopologyNode): string {
  return [...new Set([location.region, location.zone, location.host])].filter(Boolean).join(" / ") || "–";
}

const COLUMNS: readonly Column<TopologyNode>[] = [
  {
    title: "Service",
    cell: (instance) => instance.services.map((name) => <ServiceLink key={name} name={name} />),
    sortValue: (instance) => instance.services.join(),
    width: "auto",
    // Long reasons in the state must leave room for short names on phones.
    length: (instance) => Math.max(24, instance.services.join().length),
  },
  {
    title: "Instance",
    cell: (instance) => <code title={instance.name}>{instance.name}</code>,
    sortValue: (instance) => instance.name,
    width: "auto",
    length: (instance) => instance.name.length,
    priority: 3,
  },
  {
    title: "Location",
    cell: (instance) => <Name value={locationText(instance)} />,
    sortValue: locationText,
    width: "auto",
    length: (instance) => locationText(instance).length,
    priority: 3,
  },
  {
    title: "State",
    cell: (instance) => (
      <span title={instance.reasons.join("; ")}>
        <StateLabel state={instance.state} /> <span class="quiet">{instance.reasons.join("; ")}</span>
      </span>
    ),
    sortValue: (instance) => instance.state,
    width: "auto",
    length: (instance) => `■ ${instance.state} ${instance.reasons.join("; ")}`.length,
  },
  {
    title: "Requests",
    cell: (instance) => formatCount(instance.requests),
    sortValue: (instance) => instance.requests,
    priority: 4,
  },
  {
    title: "p95",
    cell: (instance) => formatDuration(instance.latency_ns.p95),
    sortValue: (instance) => instance.latency_ns.p95 ?? 0,
    priority: 2,
  },
  {
    title: "Last seen",
    cell: (instance) => (instance.last_seen ? formatTime(instance.last_seen) : "–"),
    sortValue: (instance) => instance.last_seen ?? "",
    width: 9,
    priority: 4,
  },
];
