import { Name } from "../../../components/name";
import { type Column, Table } from "../../../components/table";
import { formatCount } from "../../../format";
import type { PanelOf } from "../types";
import { expandText } from "../variables";
import type { PanelKind, ViewProps } from "./kind";
import { NoData } from "./no-data";
import { expandQueries, firstQuery, queryValues } from "./promql";
import { unitFormat } from "./units";

/** Longer tables only render the rows at the scroll position of the page. The CSV file has all. */
const MAX_ROWS = 100;

interface Row {
  labels: string[];
  /** One for each query. */
  values: (number | null)[];
}

interface Data {
  labels: string[];
  headings: string[];
  rows: Row[];
}

export const tableKind: PanelKind<PanelOf<"table">, Data> = {
  defaultTitle: firstQuery,
  async load(panel, values, fetch) {
    const { queries } = panel;
    const series = await queryValues(panel, values, fetch);
    // Rows are joined without the name of the metric, unless one query returns several metrics.
    const metrics = new Set(series.map(({ query, labels }) => `${query} ${labels["__name__"]}`));
    const showsMetric = metrics.size > new Set(series.map(({ query }) => query)).size;
    const allLabels = new Set(series.flatMap(({ labels }) => Object.keys(labels)));
    const labels = [...allLabels].filter((label) => showsMetric || label !== "__name__");
    const rows = new Map<string, Row>();
    for (const each of series) {
      const cells = labels.map((label) => each.labels[label] ?? "");
      const row = rows.get(JSON.stringify(cells)) ?? { labels: cells, values: queries.map(() => null) };
      row.values[each.query] = each.value;
      rows.set(JSON.stringify(cells), row);
    }
    const headings = queries.map(
      ({ legend }, index) => expandText(legend, values) || (queries.length > 1 ? `Value ${index + 1}` : "Value"),
    );
    return { labels, headings, rows: [...rows.values()].sort((a, b) => sortValue(b, 0) - sortValue(a, 0)) };
  },
  View: ValueTable,
  expand: expandQueries,
  toRows: ({ labels, headings, rows }) => [
    [...labels, ...headings],
    ...rows.map((row) => [...row.labels, ...row.values]),
  ],
};

const sortValue = (row: Row, index: number) => row.values[index] ?? -Number.MAX_VALUE;

function ValueTable({ panel, title, data: { labels, headings, rows } }: ViewProps<PanelOf<"table">, Data>) {
  if (rows.length === 0) return <NoData />;
  const labelColumns = labels.map((label, index): Column<Row> => ({
    title: label,
    cell: (row) => row.labels[index] && <Name value={row.labels[index]} />,
    sortValue: (row) => row.labels[index]!,
    width: "auto",
    length: (row) => row.labels[index]!.length,
  }));
  const valueColumns = headings.map((heading, index): Column<Row> => {
    const format = unitFormat(panel.queries[index]?.unit || panel.unit);
    return {
      title: heading,
      cell: ({ values }) => (values[index] == null ? "–" : format(values[index])),
      sortValue: (row) => sortValue(row, index),
      width: Math.max(6.75, 2.5 + heading.length / 2),
    };
  });
  return (
    <div class="panel-scroll" tabIndex={0}>
      <div style={{ minWidth: `${(labels.length + headings.length) * 6}rem` }}>
        <Table
          caption={title}
          columns={[...labelColumns, ...valueColumns]}
          rows={rows.slice(0, MAX_ROWS)}
          rowKey={(row) => JSON.stringify(row.labels)}
        />
      </div>
      {rows.length > MAX_ROWS && (
        <small class="quiet">
          The highest {MAX_ROWS} of {formatCount(rows.length)} rows
        </small>
      )}
    </div>
  );
}
