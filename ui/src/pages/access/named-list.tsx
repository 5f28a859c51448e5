import type { QueryResult } from "../../api/query";
import { EmptyState } from "../../components/empty-state";
import { Icon } from "../../components/icon";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { SearchField, searchText } from "../../components/search-field";
import { type Column, Table } from "../../components/table";
import { PageActions } from "../../shell/slots";

interface Named {
  name: string;
  roles: string[];
}

interface TableProps<Row> {
  caption: string;
  rowKey: (row: Row) => string;
  /** Those after the name and the roles. */
  columns: readonly Column<Row>[];
  /** The text for an empty list. */
  empty: string;
}

interface Props<List, Row> extends TableProps<Row> {
  query: QueryResult<List>;
  rowsOf: (list: List) => readonly Row[];
  /** The label of the button that calls `create`. */
  action: string;
  create: () => void;
}

/** The users or tokens, with a search and a button that adds one. */
export function NamedList<List, Row extends Named>({ query, rowsOf, action, create, ...table }: Props<List, Row>) {
  return (
    <>
      <PageActions>
        <button type="button" class="main" onClick={create}>
          <Icon name="plus" /> {action}
        </button>
      </PageActions>
      <div class="tools">
        <SearchField label="Search names and roles" isMainFilter />
      </div>
      <QueryContent query={query}>{(list) => <Matches rows={rowsOf(list)} {...table} />}</QueryContent>
    </>
  );
}

/** The rows whose name or roles contain the search text. */
function Matches<Row extends Named>({
  caption,
  rows,
  rowKey,
  columns,
  empty,
}: TableProps<Row> & { rows: readonly Row[] }) {
  const text = searchText().trim().toLowerCase();
  const matches = rows.filter(({ name, roles }) => [name, ...roles].join(" ").toLowerCase().includes(text));
  if (rows.length === 0) {
    return (
      <EmptyState icon="key" title={`No ${caption.toLowerCase()} yet`}>
        {empty}
      </EmptyState>
    );
  }
  if (matches.length === 0) return <p class="notice">No name or role matches.</p>;
  const first: Column<Row>[] = [
    { title: "Name", width: "auto", cell: ({ name }) => <Name value={name} />, sortValue: ({ name }) => name },
    { title: "Roles", width: "auto", cell: ({ roles }) => <Name value={roles.join(", ") || "none"} /> },
  ];
  return <Table caption={caption} columns={[...first, ...columns]} rows={matches} rowKey={rowKey} />;
}
