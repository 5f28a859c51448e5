/** The widths of the columns of a table, which leave as much space for names as these need. */
import type { RefObject } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

import type { Column } from "./table";

/** A longer text does not take more space from other columns. */
const MAX_CHARACTERS = 60;
/** In rem, like all widths here. */
const [CHARACTER, PADDING, DEFAULT_WIDTH] = [0.55, 1.5, 6.75];

interface ColumnWidths {
  containerRef: RefObject<HTMLDivElement | null>;
  /** The CSS width of each column. */
  widths: (string | undefined)[];
  /** The columns of the lowest priority that make room for long content. */
  omitted: readonly number[];
}

export function useColumnWidths<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): ColumnWidths {
  const containerRef = useRef<HTMLDivElement>(null);
  const [omittedCount, setOmittedCount] = useState(0);
  const texts = columns.map((column) => textWidth(column, rows));
  const needed = columns.map(({ width }, index) => texts[index] || (typeof width === "number" ? width : DEFAULT_WIDTH));
  const optional = columns.flatMap(({ priority }, index) => (priority === 4 ? index : [])).reverse();
  const hasTexts = sum(texts) > 0;

  useLayoutEffect(() => {
    if (!hasTexts || !containerRef.current) return;
    const observer = new ResizeObserver(([entry]) => {
      const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
      let [missing, count] = [sum(needed) - (entry?.contentRect.width ?? 0) / rem, 0];
      while (missing > 0 && count < optional.length) missing -= needed[optional[count++]!]!;
      setOmittedCount(count);
    });
    observer.observe(containerRef.current);
    return () => observer.disconnect();
  }, [needed.join()]);

  const widths = columns.map(({ width }, index) => {
    if (width !== "auto") return width ? `${width}rem` : undefined;
    // Browsers scale the percentages down to the space that the other columns leave.
    return texts[index] && texts[index] < sum(texts) ? `${(100 * texts[index]) / sum(texts)}%` : "auto";
  });
  return { containerRef, widths, omitted: optional.slice(0, omittedCount) };
}

/** Estimate the width of the longest text of a column. It is 0 for columns without `length`. */
function textWidth<Row>({ title, length }: Column<Row>, rows: readonly Row[]): number {
  if (!length) return 0;
  const longest = rows.reduce((characters, row) => Math.max(characters, length(row)), title.length);
  return PADDING + CHARACTER * Math.min(MAX_CHARACTERS, longest);
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
