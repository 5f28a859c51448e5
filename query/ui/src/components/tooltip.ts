/** A chart tooltip with the values at the pointer. */
import type uPlot from "uplot";

import { formatUnixTime } from "../format";
import { type ChartProps, formatExpected, lineColour } from "./chart-series";

const MAX_LINES = 8;
const OFFSET = 14;

export function tooltipPlugin(latestProps: { readonly current: ChartProps }): uPlot.Plugin {
  const box = document.createElement("div");
  box.className = "chart-tooltip";
  box.hidden = true;
  return {
    hooks: {
      ready: [(plot) => void plot.over.append(box)],
      setCursor: [
        (plot) => {
          const { idx: index, left = -1, top = -1 } = plot.cursor;
          const time = index == null ? undefined : plot.data[0][index];
          // The cursors of all charts are synchronized, but only the chart below the pointer shows a tooltip.
          box.hidden = left < 0 || time === undefined || !plot.over.matches(":hover");
          if (box.hidden || index == null || time === undefined) return;
          box.replaceChildren(...tooltipContent(latestProps.current, index, time));
          const isRight = left > plot.over.clientWidth / 2;
          box.style.left = isRight ? "" : `${left + OFFSET}px`;
          box.style.right = isRight ? `${plot.over.clientWidth - left + OFFSET}px` : "";
          box.style.top = `${Math.max(0, Math.min(top, plot.over.clientHeight - 40))}px`;
        },
      ],
    },
  };
}

/** Sort the values in descending order, like the lines from top to bottom. */
function tooltipContent(props: ChartProps, index: number, time: number): HTMLElement[] {
  const { series, format, notes, times, markers = [] } = props;
  const values = series
    .map((line, seriesIndex) => ({ line, seriesIndex, value: line.values[index] ?? null }))
    .filter(({ value }) => value !== null)
    .sort((a, b) => (b.value ?? 0) - (a.value ?? 0));
  const head = document.createElement("time");
  head.textContent = formatUnixTime(time);
  const rows = values.slice(0, MAX_LINES).map(({ line, seriesIndex, value }) => {
    const row = document.createElement("p");
    const colour = document.createElement("i");
    colour.style.background = lineColour(line, seriesIndex);
    const name = document.createElement("bdi");
    name.textContent = line.name;
    const number = document.createElement("b");
    number.textContent = value === null ? "–" : format(value);
    const expected = document.createElement("small");
    expected.textContent = formatExpected(line, index, format);
    row.append(colour, name, number, ...(expected.textContent ? [expected] : []));
    return row;
  });
  const firing = markers.filter(({ from, to }) => from < (times[index + 1] ?? Infinity) && to >= time);
  const alerts = firing.slice(0, MAX_LINES).map(({ name, severity }) => {
    const row = document.createElement("p");
    row.textContent = `${name} (${severity})`;
    return row;
  });
  const foot = document.createElement("small");
  foot.textContent = notes?.[index] ?? "";
  return [head, ...rows, ...alerts, foot];
}
