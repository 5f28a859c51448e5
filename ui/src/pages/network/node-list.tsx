import type { ComponentChildren } from "preact";

import { usePresent } from "../../api/query";
import { Age } from "../../components/age";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { SearchField, searchText } from "../../components/search-field";
import { StateFilter, StateLabel } from "../../components/state";
import { type Column, Table } from "../../components/table";
import { linkHere, parameter } from "../../state/location";
import { TruncationNotice } from "../alerts/text";
import { describeForecast } from "./forecast";
import { isInSelectedPlace, placeName } from "./place";
import { nodesRevision } from "./remove-node";
import { type Node, type Nodes, RESOURCES } from "./types";
import { Usage } from "./usage";

const MAX_NODES = 10_000;

/** The hosts of this instance, worst first. `fallback` is shown if there are none. */
export function NodeList({ fallback }: { fallback: ComponentChildren }) {
  const query = usePresent<Nodes>("/api/v1/nodes", { limit: MAX_NODES }, nodesRevision.value);
  return <QueryContent query={query}>{(data) => (data.nodes.length ? <NodeTable {...data} /> : fallback)}</QueryContent>;
}

function NodeTable({ nodes, statuses, meta }: Nodes) {
  const [search, state] = [searchText().trim().toLowerCase(), parameter("state")];
  const hasSearchText = ({ name, id, location, region, zone, address, forecasts }: Node) =>
    [name, id, location, region, zone, address, ...forecasts.map(describeForecast)].some((text) => text.toLowerCase().includes(search));
  const matches = nodes.filter((node) => isInSelectedPlace(node) && hasSearchText(node));
  const count = (status: string) => matches.filter((node) => node.status === status).length;
  const rows = matches.filter((node) => !state || node.status === state);
  return (
    <section aria-labelledby="nodes">
      <h2 id="nodes">Hosts{parameter("place") && matches[0] && " in the selected group"}</h2>
      <div class="tools">
        <SearchField label="Search hosts" isMainFilter />
        <StateFilter counts={Object.fromEntries(Object.keys(statuses).map((status) => [status, count(status)]))} />
      </div>
      <TruncationNotice meta={meta} hint="These are the worst." />
      {rows.length ? (
        <Table caption="Hosts" columns={columns()} rows={rows} rowKey={(node) => node.id} />
      ) : (
        <p class="notice">No host matches the filter.</p>
      )}
    </section>
  );
}

function columns(): readonly Column<Node>[] {
  return [
    { title: "Health", cell: (node) => <StateLabel state={node.status} />, width: 10 },
    {
      title: "Host",
      cell: ({ id, name, reasons, forecasts }) => (
        <>
          <a href={linkHere({ node: id })} aria-current={id === parameter("node") || undefined}>
            <Name value={name} />
          </a>
          <span class="second-line" title={[...reasons, ...forecasts.map(describeForecast)].join("\n")}>
            {[...reasons, ...forecasts.map(describeForecast)].join(", ")}
          </span>
        </>
      ),
      sortValue: (node) => node.name,
      width: "auto",
    },
    {
      title: "Location",
      cell: (node) => (
        <>
          <Name value={node.location} />
          <bdi class="second-line">{(node.region || node.zone) && placeName(node)}</bdi>
        </>
      ),
      sortValue: (node) => node.location,
      width: 12,
      priority: 3,
    },
    ...RESOURCES.map(
      ([name, title]): Column<Node> => ({
        title,
        cell: (node) => <Usage share={node[name]} />,
        sortValue: (node) => node[name] ?? -1,
        width: 6,
        priority: 2,
      }),
    ),
    {
      title: "Last report",
      cell: (node) => <Age since={node.last_report} />,
      sortValue: (node) => -Number(node.last_report),
      width: 8,
      priority: 4,
    },
  ];
}
