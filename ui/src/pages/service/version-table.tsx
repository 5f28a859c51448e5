import { releaseName } from "../../api/releases";
import type { Release, ServiceVersion } from "../../api/schemas";
import { Card } from "../../components/card";
import { EmptyState } from "../../components/empty-state";
import { Loading } from "../../components/query-content";
import { type Column, Table } from "../../components/table";
import { ErrorRateLink, PercentileLink, TracesLink } from "../../components/traces-link";
import { requestsOnly, spanFilter } from "../../filter/conditions";
import { formatCount, formatTime } from "../../format";
import { linkHere } from "../../state/location";
import { VERSION, showVersions, shownVersions, versionName } from "./versions";

/** Requests, errors and latency of each version of a service. Its checkboxes select the lines of the chart. */
export function VersionTable({ service, versions }: { service: string; versions: readonly ServiceVersion[] }) {
  return (
    <Card title="Versions" class="versions" isFlush>
      <Table
        caption="Versions"
        columns={columns(service, shownVersions(versions))}
        rows={versions}
        rowKey={({ version }) => version}
      />
    </Card>
  );
}

const RELEASE_COLUMNS: readonly Column<Release>[] = [
  { title: "Version", cell: (release) => <bdi>{versionName(releaseName(release, false))}</bdi>, width: "auto" },
  { title: "Previous version", cell: ({ previous }) => <bdi>{versionName(previous)}</bdi>, width: "auto" },
  { title: "First span", cell: ({ t }) => formatTime(t), sortValue: ({ t }) => Number(t), width: 11 },
  { title: "Changes", cell: ({ t }) => <a href={linkHere({ release: t })}>Show</a> },
];

/** `releases`: the earliest first; undefined while they load. */
export function ReleaseList({ releases }: { releases: readonly Release[] | undefined }) {
  return (
    <Card title="Releases" isFlush>
      {!releases ? (
        <Loading />
      ) : releases.length ? (
        <Table caption="Releases" columns={RELEASE_COLUMNS} rows={releases.toReversed()} rowKey={(release) => `${releaseName(release)} ${release.t}`} />
      ) : (
        <EmptyState icon="flag" title="No releases in this time range">
          A release is a change of the resource attribute <code>service.version</code>.
        </EmptyState>
      )}
    </Card>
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
