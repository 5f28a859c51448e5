export type Cell = string | number | null;
export type Rows = readonly (readonly Cell[])[];

/** Format rows as in RFC 4180. Text that spreadsheets would run as a formula gets an apostrophe. */
export function toCsv(rows: Rows): string {
  return rows.map((row) => `${row.map(formatCell).join(",")}\r\n`).join("");
}

function formatCell(cell: Cell): string {
  if (typeof cell !== "string") return String(cell ?? "");
  const text = /^\s*[=+\-@]|^[\t\r]/.test(cell) ? `'${cell}` : cell;
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
