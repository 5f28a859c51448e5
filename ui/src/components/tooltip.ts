/** A chart tooltip with the values at the pointer. */
import type uPlot from "uplot";

import { formatUnixTime } from "../format";
import { type PlotProps, formatExpected, lineSample, stepRemarks } from "./chart-series";

const MAX_LINES = 8;
const OFFSET = 14;

export function tooltipPlugin(latestProps: { readonly current: PlotProps }): uPlot.Plugin {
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
function tooltipContent(props: PlotProps, index: number, time: number): HTMLElement[] {
  const { series, format, notes, times, markers = [], ceiling = Infinity } = props;
  const values = series
    .map((line) => ({ line, value: line.values[index] ?? null }))
    .filter(({ value }) => value !== null)
    .sort((a, b) => (b.value ?? 0) - (a.value ?? 0));
  const head = document.createElement("time");
  head.textContent = formatUnixTime(time);
  const rows = values.slice(0, MAX_LINES).map(({ line, value }) => {
    const row = document.createElement("p");
    const colour = document.createElement("i");
    colour.style.background = lineSample(line);
    const name = document.createElement("bdi");
    name.textContent = line.name;
    const number = document.createElement("b");
    number.textContent = value === null ? "–" : format(value);
    const remark = document.createElement("small");
    remark.textContent = (value ?? 0) > ceiling ? "above the axis" : formatExpected(line, index, format);
    row.append(colour, name, number, ...(remark.textContent ? [remark] : []));
    return row;
  });
  const firing = markers.filter(({ from, to }) => from < (times[index + 1] ?? Infinity) && to >= time);
  const alerts = firing.slice(0, MAX_LINES).map(({ name, severity }) => `${name} (${severity})`);
  const remarks = [...alerts, ...stepRemarks(props, index)].map((text) => {
    const row = document.createElement("p");
    row.textContent = text;
    return row;
  });
  const foot = document.createElement("small");
  foot.textContent = notes?.[index] ?? "";
  return [head, ...rows, ...remarks, foot];
}
