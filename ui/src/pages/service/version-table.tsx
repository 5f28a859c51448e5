import type { ServiceVersion } from "../../api/schemas";
import { type Column, Table } from "../../components/table";
import { ErrorRateLink, PercentileLink, TracesLink } from "../../components/traces-link";
import { requestsOnly, spanFilter } from "../../filter/conditions";
import { formatCount, formatTime } from "../../format";
import { VERSION, showVersions, shownVersions, versionName } from "./versions";

/** Requests, errors and latency of each version of a service. Its checkboxes select the lines of the chart. */
export function VersionTable({ service, versions }: { service: string; versions: readonly ServiceVersion[] }) {
  return (
    <div class="versions">
      <Table
        caption="Versions"
        columns={columns(service, shownVersions(versions))}
        rows={versions}
        rowKey={({ version }) => version}
      />
    </div>
  );
}

function columns(service: string, shown: readonly string[]): readonly Column<ServiceVersion>[] {
  const filter = ({ version }: ServiceVersion, minDuration: number | null = null) => {
    const condition = version ? `${VERSION} = ${JSON.stringify(version)}` : `not ${VERSION} exists`;
    return requestsOnly(`${spanFilter(service, { minDuration })} and ${condition}`);
  };
  const toggle = (version: string) =>
    showVersions(shown.includes(version) ? shown.filter((other) => other !== version) : [...shown, version]);
  return [
    {
      title: "Version",
      cell: ({ version }) => (
        <label title={`Show ${versionName(version)} in the chart`}>
          <input
            type="checkbox"
            checked={shown.includes(version)}
            disabled={shown.length === 1 && shown[0] === version}
            onChange={() => toggle(version)}
          />
          <bdi>{versionName(version)}</bdi>
        </label>
      ),
      sortValue: ({ version }) => version,
      width: "auto",
    },
    timeColumn("First request", "first_seen"),
    timeColumn("Last request", "last_seen"),
    {
      title: "Requests",
      cell: (row) => <TracesLink q={filter(row)}>{formatCount(row.requests)}</TracesLink>,
      sortValue: (row) => row.requests,
      priority: 2,
    },
    {
      title: "Errors",
      cell: (row) => <ErrorRateLink q={filter(row)} ratio={row.error_ratio} />,
      sortValue: (row) => row.error_ratio,
    },
    {
      title: "p95",
      cell: (row) => <PercentileLink q={filter(row, row.latency_ns.p95)} ns={row.latency_ns.p95} />,
      sortValue: (row) => row.latency_ns.p95 ?? 0,
    },
  ];
}

function timeColumn(title: string, field: "first_seen" | "last_seen"): Column<ServiceVersion> {
  return {
    title,
    cell: (row) => formatTime(row[field]),
    sortValue: (row) => Number(row[field]),
    width: 11,
    priority: 3,
  };
}
