import type { ComponentChildren } from "preact";

import { parameter, setParameters } from "../state/location";
import { useColumnWidths } from "./column-widths";
import { useSteadyOrder } from "./in-use";
import { useVisibleTableRows } from "./visible-table-rows";

export interface Column<Row> {
  title: string;
  cell: (row: Row) => ComponentChildren;
  /** Makes the column sortable. Numbers are sorted in descending order first. */
  sortValue?: (row: Row) => number | string;
  /** In rem. Columns with "auto" hold names or lists and share the remaining width. */
  width?: number | "auto";
  /** The number of characters in a cell. Set it on all "auto" columns to fit their widths to their content. */
  length?: (row: Row) => number;
  /** Narrow tables hide the columns with the highest priority number first. Columns without one are always visible. */
  priority?: 2 | 3 | 4;
}

interface Props<Row> {
  /** The accessible name. It also names the query parameter for the sort order. */
  caption: string;
  columns: readonly Column<Row>[];
  rows: readonly Row[];
  rowKey: (row: Row) => string;
  /** Rows that stay at the end, such as a total. */
  footer?: readonly Row[];
}

/** A table that users sort by clicking on column headers. The URL keeps the order. */
export function Table<Row>({ caption, columns, rows, rowKey, footer = [] }: Props<Row>) {
  const name = `sort-${caption.toLowerCase().replaceAll(" ", "-")}`;
  const [title = "", reversed] = parameter(name).split("!");
  const column = columns.find((candidate) => candidate.sortValue && candidate.title === title);
  const sorted = column?.sortValue ? sort(rows, column.sortValue, reversed !== undefined) : rows;
  const { containerRef, widths, omitted } = useColumnWidths(columns, rows);
  const classes = columns.map(({ sortValue, priority }, index) =>
    [isNumber(sortValue, rows) && "number", priority && `priority-${priority}`, omitted.includes(index) && "omitted"]
      .filter(Boolean)
      .join(" "),
  );
  return (
    <div class="table" ref={containerRef}>
      <table aria-rowcount={rows.length + footer.length + 1}>
        <caption>{caption}</caption>
        <thead>
          <tr>
            {columns.map((header, index) => (
              <th
                key={header.title}
                scope="col"
                class={classes[index]}
                style={{ width: widths[index] }}
                aria-sort={header === column ? direction(header.sortValue, rows, reversed) : undefined}
              >
                {header.sortValue ? (
                  <button
                    type="button"
                    onClick={() => setParameters({ [name]: nextSort(header.title, column?.title, reversed) })}
                  >
                    {header.title}
                  </button>
                ) : (
                  header.title
                )}
              </th>
            ))}
          </tr>
        </thead>
        <Rows columns={columns} classes={classes} rows={sorted} rowKey={rowKey} />
        {footer.length > 0 && (
          <tfoot>
            {footer.map((row, index) => (
              <tr key={rowKey(row)} aria-rowindex={rows.length + index + 2}>
                {cells(columns, classes, row)}
              </tr>
            ))}
          </tfoot>
        )}
      </table>
    </div>
  );
}

interface RowsProps<Row> extends Omit<Props<Row>, "caption"> {
  /** The CSS classes of each column. */
  classes: readonly string[];
}

/** The visible rows, between two spacers that take the place of the others. */
function Rows<Row>({ columns, classes, rows, rowKey }: RowsProps<Row>) {
  const { bodyRef, first, last, height } = useVisibleTableRows(rows.length);
  const ordered = useSteadyOrder(bodyRef, rows, rowKey);
  return (
    <tbody ref={bodyRef}>
      {first > 0 && <SpacerRow key="above" height={first * height} />}
      {ordered.slice(first, last).map((row, offset) => (
        <tr key={rowKey(row)} aria-rowindex={first + offset + 2}>
          {cells(columns, classes, row)}
        </tr>
      ))}
      {last < rows.length && <SpacerRow key="below" height={(rows.length - last) * height} />}
    </tbody>
  );
}

function cells<Row>(columns: readonly Column<Row>[], classes: readonly string[], row: Row) {
  return columns.map((column, index) => (
    <td key={column.title} class={classes[index]}>
      {column.cell(row)}
    </td>
  ));
}

function SpacerRow({ height }: { height: number }) {
  return <tr aria-hidden="true" class="gap" style={{ height: `${height}px` }} />;
}

function nextSort(clicked: string, title: string | undefined, reversed: string | undefined): string {
  return clicked === title && reversed === undefined ? `${clicked}!` : clicked;
}

function sort<Row>(rows: readonly Row[], sortValue: (row: Row) => number | string, isReversed: boolean): Row[] {
  const compare = (first: Row, second: Row) => {
    const [a, b] = [sortValue(first), sortValue(second)];
    return typeof a === "number" && typeof b === "number" ? b - a : String(a).localeCompare(String(b));
  };
  return rows.toSorted((first, second) => (isReversed ? -compare(first, second) : compare(first, second)));
}

function direction<Row>(
  sortValue: ((row: Row) => number | string) | undefined,
  rows: readonly Row[],
  reversed: string | undefined,
): "ascending" | "descending" {
  return isNumber(sortValue, rows) === (reversed === undefined) ? "descending" : "ascending";
}

function isNumber<Row>(sortValue: ((row: Row) => number | string) | undefined, rows: readonly Row[]): boolean {
  return sortValue !== undefined && rows[0] !== undefined && typeof sortValue(rows[0]) === "number";
}
