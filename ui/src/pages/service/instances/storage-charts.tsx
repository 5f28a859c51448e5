import { ANALYZE_PATH, type Analysis, MIN_PAUSE_MS } from "../../../analyze/query";
import { type Fetch, useLoad } from "../../../api/query";
import { Chart } from "../../../components/chart";
import { ErrorNotice } from "../../../components/query-content";
import { POD_VOLUME, firstValue, toLabels } from "../../../conventions";
import { range, selectTimeRange } from "../../../state/range";
import { type PromqlSeries, queryRange } from "../../dashboards/panels/promql";
import { unitFormat } from "../../dashboards/panels/units";
import { DEVICE_LABELS, type StorageMeasure, storageMeasures } from "./storage-queries";

/** Their names are in the URL of each query. */
const MAX_HOSTS = 50;
const HOST_KEYS = "resource.host.name,resource.k8s.node.name";

interface Props {
  service: string;
  /** The filter for the spans of the charted instances, and whether it leaves some out. */
  q: string;
  isNarrowed: boolean;
  maxLines: number;
}

/** The used and available space of a service, and its disk operations. */
export function StorageCharts(props: Props) {
  const key = JSON.stringify([props, range.value]);
  const { data, error } = useLoad(key, (fetch) => loadCharts(props, fetch), { minPauseMs: MIN_PAUSE_MS });
  if (error) return <ErrorNotice error={error} />;
  if (!data) return null;
  const charts = data.filter(({ series }) => series.length > 0);
  return (
    <section class="charts runtime-charts" aria-label="Storage">
      {charts.map((chart) => (
        <Chart key={chart.title} {...chart} namesOnlyLine onSelect={selectTimeRange} />
      ))}
      {charts.length < data.length && (
        <details>
          <summary>How to get the missing charts of storage</summary>
          Run spanhouse-agent, the Collector's hostmetrics receiver or the node exporter on the host that the spans name
          in host.name or k8s.node.name. For the volumes of pods, send the data of the cluster.
        </details>
      )}
    </section>
  );
}

async function loadCharts({ service, q, isNarrowed, maxLines }: Props, fetch: Fetch) {
  const group_by = isNarrowed ? `${HOST_KEYS},resource.k8s.pod.name` : HOST_KEYS;
  const parameters = { ...range.value, service, q, group_by, limit: MAX_HOSTS };
  const { groups, other } = await fetch<Analysis>(ANALYZE_PATH, parameters);
  const names = (...columns: number[]) => [
    ...new Set(groups.flatMap(({ keys }) => columns.flatMap((column) => keys[column] ?? []).map(String))),
  ];
  const variables = { service: [service], hosts: names(0, 1), pods: names(2) };
  const matchers = ['spanhouse_service="$service"', variables.pods.length > 0 && 'k8s_pod_name=~"$pods|"'];

  async function loadChart({ title, unit, expr, isLowWorse }: StorageMeasure) {
    const result = await queryRange([{ expr, legend: "" }], new Map(Object.entries(variables)), fetch);
    const sign = isLowWorse ? -1 : 1;
    const worst = ({ values }: PromqlSeries) =>
      Math.max(...values.flatMap((value) => value ?? []).map((value) => sign * value));
    const worstFirst = withoutBindMounts(result.series).sort((a, b) => worst(b) - worst(a));
    const series = worstFirst.slice(0, maxLines).map((line) => ({ ...line, name: lineName(line) || service }));
    const isOfHosts = series.some(({ labels }) => !labels.k8s_pod_name && !labels.instance);
    const notes = [
      isOfHosts && (other ? `Whole hosts of the ${MAX_HOSTS} busiest instances.` : "Whole hosts."),
      worstFirst.length > maxLines && `The ${isLowWorse ? "lowest" : "highest"} ${maxLines} of ${worstFirst.length}.`,
      result.footnote,
    ];
    return { title, times: result.times, series, format: unitFormat(unit), footnote: notes.filter(Boolean).join(" ") };
  }
  return Promise.all(storageMeasures(matchers.filter(Boolean).join(", ")).map(loadChart));
}

/** Keep the shortest mount point of each device. The others would repeat it, and displace other disks. */
function withoutBindMounts(series: PromqlSeries[]): PromqlSeries[] {
  const byDevice = new Map<unknown, PromqlSeries>();
  for (const line of series.toSorted((a, b) => lineName(b).length - lineName(a).length)) {
    const { host_name, nodename } = line.labels;
    const device = firstValue(line.labels, DEVICE_LABELS);
    byDevice.set(device?.startsWith("/dev/") ? `${host_name ?? nodename} ${device}` : line, line);
  }
  return [...byDevice.values()];
}

function lineName({ labels }: PromqlSeries): string {
  const owner = labels.k8s_pod_name ?? labels.instance ?? labels.host_name ?? labels.nodename;
  const place = firstValue(labels, [...toLabels(POD_VOLUME), "mountpoint", "system_filesystem_mountpoint", "path"]);
  return [owner, place].filter(Boolean).join(" ");
}
