import { useCallback, useMemo } from "preact/hooks";

import type { HeatmapAnswer } from "../../api/schemas";
import { formatCount, formatDuration, plural } from "../../format";
import { Canvas, type DrawingSurface } from "../../components/canvas";
import type { Release } from "../../components/chart-series";
import { useDrag } from "../../components/drag";
import { countEmptySteps } from "../../components/empty-start";
import { ReleaseLines } from "../../components/release-lines";
import { pointTimes } from "../../components/time-series";
import { link, navigate, parameter } from "../../state/location";
import { withDurationRange } from "../../filter/conditions";
import "./heat-map.css";
import { durationLabels, relativeHeight, selectCells, timeLabels } from "./heat-map";

interface Props {
  map: HeatmapAnswer;
  /** The filter that a selection on the map extends. */
  filter: string;
  releases?: readonly Release[];
}

/** Requests by latency and time. Drawing a rectangle selects the traces in it. */
export function HeatMapView({ map: whole, filter, releases = [] }: Props) {
  const emptySteps = countEmptySteps(pointTimes(whole.columns), [whole.columns.map(({ counts }) => Math.max(0, ...counts))]);
  const map = useMemo(() => ({ ...whole, columns: whole.columns.slice(emptySteps) }), [whole, emptySteps]);
  const draw = useCallback((surface: DrawingSurface) => drawCells(surface, map), [map]);
  const { drag, handlers } = useDrag((rectangle) => {
    const selection = selectCells(map, rectangle);
    if (!selection?.requests) return;
    const time = { range: "", from: String(selection.from), to: String(selection.to) };
    navigate(
      link("/traces", {
        ...time,
        q: withDurationRange(filter, selection.minDuration, selection.maxDuration),
        sort: parameter("sort"),
        columns: parameter("columns"),
        hide: parameter("hide"),
        why: "1",
      }),
    );
  });
  const selection = drag && selectCells(map, drag);
  const [first, last] = [map.columns[0], map.columns.at(-1)];
  return (
    <div class="heat-map">
      <div class="durations" aria-hidden="true">
        {durationLabels(map).map((ns) => (
          <span key={ns} style={{ bottom: `${relativeHeight(map, ns) * 100}%` }}>
            {formatDuration(ns)}
          </span>
        ))}
      </div>
      <div class="cells" {...handlers}>
        <Canvas draw={draw} role="img" aria-label={describe(map)} />
        <ReleaseLines releases={releases} bounds={[Number(first?.t) / 1e9, (Number(last?.t) + map.step_ns) / 1e9]} />
        {drag && (
          <i
            style={{
              left: `${Math.min(drag.fromX, drag.toX) * 100}%`,
              top: `${Math.min(drag.fromY, drag.toY) * 100}%`,
              width: `${Math.abs(drag.toX - drag.fromX) * 100}%`,
              height: `${Math.abs(drag.toY - drag.fromY) * 100}%`,
            }}
          />
        )}
      </div>
      <p class="times quiet" aria-hidden="true">
        {timeLabels(map).map(({ left, text }) => (
          <span key={left} style={{ left: `${left * 100}%` }}>
            {text}
          </span>
        ))}
      </p>
      <p class="hint quiet">
        {selection
          ? `${plural(selection.requests, "request")} between ${formatDuration(selection.minDuration)} and ${formatDuration(selection.maxDuration)}`
          : "Draw a rectangle to select traces and compare them with others"}
      </p>
      <DurationTable map={map} filter={filter} />
    </div>
  );
}

/** The heat map as a table, for users of keyboards and screen readers. */
function DurationTable({ map, filter }: Props) {
  return (
    <details class="as-table">
      <summary class="quiet">As a table</summary>
      <table>
        <caption>Requests by duration</caption>
        <thead>
          <tr>
            <th scope="col">Duration</th>
            <th scope="col">Requests</th>
          </tr>
        </thead>
        <tbody>
          {map.rows.toReversed().map(({ above_ns, up_to_ns, n }) => (
            <tr key={up_to_ns}>
              <td>
                <a href={link("/traces", { q: withDurationRange(filter, above_ns, up_to_ns) })}>
                  {formatDuration(above_ns)} to {formatDuration(up_to_ns)}
                </a>
              </td>
              <td>{formatCount(n)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </details>
  );
}

function describe({ rows }: HeatmapAnswer): string {
  const total = rows.reduce((sum, row) => sum + row.n, 0);
  const mostFrequent = rows.toSorted((first, second) => second.n - first.n)[0];
  if (!mostFrequent) return "No requests";
  const range = `${formatDuration(mostFrequent.above_ns)} to ${formatDuration(mostFrequent.up_to_ns)}`;
  return `${formatCount(total)} requests by duration and time. Most took ${range}, the longest ${formatDuration(rows.at(-1)?.up_to_ns ?? 0)}`;
}

function drawCells({ context, width, height, colour }: DrawingSurface, { rows, columns }: HeatmapAnswer): void {
  const max = Math.max(1, ...columns.flatMap(({ counts }) => counts));
  const [cellWidth, cellHeight] = [width / columns.length, height / rows.length];
  context.fillStyle = colour("var(--accent)");
  columns.forEach(({ counts }, column) =>
    counts.forEach((n, row) => {
      if (n === 0) return;
      context.globalAlpha = 0.2 + (0.8 * Math.log(n + 1)) / Math.log(max + 1);
      context.fillRect(
        column * cellWidth,
        height - (row + 1) * cellHeight,
        Math.max(1, cellWidth - 1),
        Math.max(1, cellHeight - 1),
      );
    }),
  );
}
