/** Hosts whose metrics come from an SDK, the Collector or the node exporter. The built-in rules know how to read them. */
import { isAlertingOff } from "../../api/alert-summary";
import { type Fetch, type QueryResult, useLoad } from "../../api/query";
import type { RulesAnswer } from "../../api/schemas";
import { Chart } from "../../components/chart";
import { Name } from "../../components/name";
import { ErrorNotice, QueryContent } from "../../components/query-content";
import { type Column, Table } from "../../components/table";
import { formatExactPercent } from "../../format";
import { linkHere, parameter } from "../../state/location";
import { queryRange } from "../dashboards/panels/promql";
import { HOST_RULES, hasAgent, hostId, hostName, hostVariables, restrictToHost } from "./host-labels";
import { RESOURCES } from "./types";
import { Usage } from "./usage";

const OPTIONS = { refetchOnUpdate: true, minPauseMs: 60_000 };
const STEP_SECONDS = 60;
const RULES = { cpu: "HostCpuHigh", memory: "HostMemoryHigh", disk: "HostDiskSpaceLow" };

interface Host {
  id: string;
  name: string;
  job: string;
  /** For each of `RESOURCES`, the used share in each step. */
  usage: (number | null)[][];
}

/** Load the usage of these hosts, or of one, in the last seconds. Of several file systems, the fullest counts. */
async function loadHosts(fetch: Fetch, seconds: number, onlyId?: string): Promise<{ times: number[]; hosts: Host[] }> {
  const { groups } = await fetch<RulesAnswer>("/api/v1/alerts/rules", { search: "Host" });
  const rules = groups.find(({ key }) => key === HOST_RULES)?.rules ?? [];
  const queries = RESOURCES.map(([resource]) => {
    const ofAllHosts = rules.find(({ name }) => name === RULES[resource])?.query ?? "";
    const query = onlyId ? restrictToHost(ofAllHosts) : ofAllHosts;
    return { expr: query && resource === "disk" ? `1 - (${query})` : query, legend: "" };
  });
  const now = Math.ceil(Date.now() / 1000);
  const { times, series } = await queryRange(
    queries,
    onlyId ? hostVariables(onlyId) : new Map(),
    fetch,
    [now - seconds, now],
    seconds ? STEP_SECONDS : 1,
  );
  const hosts = new Map<string, Host>();
  for (const { query, labels, values } of series.filter(({ labels }) => !hasAgent(labels))) {
    const id = hostId(labels);
    const host = hosts.get(id) ?? {
      id,
      name: hostName(labels),
      job: labels["job"] ?? "",
      usage: RESOURCES.map(() => []),
    };
    const earlier = host.usage[query]!;
    host.usage[query] = values.map((value, step) =>
      value === null ? (earlier[step] ?? null) : Math.max(value, earlier[step] ?? 0),
    );
    hosts.set(id, host);
  }
  return { times, hosts: [...hosts.values()] };
}

const latestUsage = (host: Host, resource: number) => host.usage[resource]?.at(-1) ?? null;
const highestUsage = (host: Host) => Math.max(...RESOURCES.map((_, resource) => latestUsage(host, resource) ?? 0));

/** Load the hosts that report at present, the busiest first. */
export function useOtherHosts(): QueryResult<Host[]> {
  const load = async (fetch: Fetch) =>
    (await loadHosts(fetch, 0)).hosts.sort((a, b) => highestUsage(b) - highestUsage(a));
  return useLoad(isAlertingOff.value ? "" : "other hosts", load, OPTIONS);
}

export function OtherHosts({ query: { data, error } }: { query: QueryResult<Host[]> }) {
  // Without alerting, there are no rules.
  if (error && error.status !== 404) return <ErrorNotice error={error} />;
  if (!data?.length) return null;
  return (
    <section aria-labelledby="other-hosts">
      <h2 id="other-hosts">Hosts without an agent</h2>
      <Table caption="Hosts without an agent" columns={COLUMNS} rows={data} rowKey={(host) => host.id} />
    </section>
  );
}

const COLUMNS: readonly Column<Host>[] = [
  {
    title: "Host",
    cell: ({ id, name }) => (
      <a href={linkHere({ host: id, node: "" })} aria-current={id === parameter("host") || undefined}>
        <Name value={name} />
      </a>
    ),
    sortValue: (host) => host.name,
    width: "auto",
  },
  {
    title: "Reported by",
    cell: (host) => <Name value={host.job} />,
    sortValue: (host) => host.job,
    width: 12,
    priority: 3,
  },
  ...RESOURCES.map(
    ([, title], resource): Column<Host> => ({
      title,
      cell: (host) => <Usage share={latestUsage(host, resource)} />,
      sortValue: (host) => latestUsage(host, resource) ?? -1,
      width: 6,
      ...(resource > 0 && { priority: 2 }),
    }),
  ),
];

/** The last hour of one of these hosts. */
export function OtherHostPanel({ id }: { id: string }) {
  const query = useLoad(`usage of host ${id}`, (fetch) => loadHosts(fetch, 3600, id), OPTIONS);
  return (
    <QueryContent query={query}>
      {({ times, hosts }) => {
        const host = hosts.find((candidate) => candidate.id === id);
        if (!host) return <p class="notice">This host has reported no usage in the last hour.</p>;
        const series = RESOURCES.map(([, name], resource) => ({ name, values: host.usage[resource]! })).filter(
          ({ values }) => values.length,
        );
        // A chart with one line has no legend.
        const subject = series.length === 1 ? `${series[0]!.name} usage` : "Usage";
        return (
          <>
            <h2>
              <Name value={host.name} />
            </h2>
            <Chart title={`${subject} in the last hour`} format={formatExactPercent} {...{ times, series }} />
            <p class="quiet">To be told when this host is down, or to run checks from it, add an agent.</p>
          </>
        );
      }}
    </QueryContent>
  );
}
