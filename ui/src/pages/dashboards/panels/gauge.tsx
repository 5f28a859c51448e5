import type { Fetch } from "../../../api/query";
import { Name } from "../../../components/name";
import { StateLabel } from "../../../components/state";
import { countryOf } from "../../../locations/country-map";
import type { Rows } from "../csv";
import type { GaugePanel, PanelOf, Threshold } from "../types";
import type { Values } from "../variables";
import type { PanelKind, ViewProps } from "./kind";
import { NoData } from "./no-data";
import { expandQueries, firstQuery, queryValues } from "./promql";
import { unitFormat } from "./units";

const MAX_GAUGES = 100;
const ARC = "M10 52a42 42 0 0 1 84 0";
const TONES = { ok: "good", warning: "warning", critical: "bad" } as const;
const FULL_SCALES: Readonly<Record<string, number>> = { ratio: 1, "%": 100 };

export interface Reading {
  name: string;
  country: string;
  value: number;
}

export const gaugeKind: PanelKind<GaugePanel, Reading[]> = {
  defaultTitle: firstQuery,
  load: loadReadings,
  View: Gauges,
  expand: expandQueries,
  toRows: readingRows,
};

export async function loadReadings(panel: PanelOf<"gauge" | "geomap">, values: Values, fetch: Fetch): Promise<Reading[]> {
  const series = await queryValues(panel, values, fetch);
  return series.flatMap(({ name, labels, value }) => (value === null ? [] : { name, country: countryOf(labels), value }));
}

export function readingRows(readings: readonly Reading[]): Rows {
  return [["series", "value"], ...readings.map(({ name, value }) => [name, value])];
}

function Gauges({ panel, data }: ViewProps<GaugePanel, Reading[]>) {
  if (data.length === 0) return <NoData />;
  const format = unitFormat(panel.unit);
  const max = scaleEnd(panel, data);
  return (
    <ul class="gauges" tabIndex={data.length > 1 ? 0 : undefined}>
      {data.slice(0, MAX_GAUGES).map(({ name, value }) => {
        const level = levelOf(value, panel.thresholds);
        const share = Math.min(1, Math.max(0, (value - panel.min) / (max - panel.min)));
        return (
          <li class={level && `tone-${TONES[level]}`}>
            {panel.display === "gauge" && (
              <svg viewBox="0 0 104 66" role="img" aria-label={`Scale from ${format(panel.min)} to ${format(max)}`}>
                <path d={ARC} />
                <path d={ARC} class="filled" pathLength={1} stroke-dasharray={`${share} 1`} />
                <text x={2} y={63}>
                  {panel.min ? format(panel.min) : 0}
                </text>
                <text x={102} y={63} text-anchor="end">
                  {format(max)}
                </text>
              </svg>
            )}
            <strong>{format(value)}</strong>
            {(data.length > 1 || name !== "value") && <Name value={name} />}
            {level && level !== "ok" && <StateLabel state={level} />}
          </li>
        );
      })}
      {data.length > MAX_GAUGES && <li class="quiet">and {data.length - MAX_GAUGES} more</li>}
    </ul>
  );
}

/** Return the level of the highest threshold that a value reaches. Below all thresholds, it has no colour. */
function levelOf(value: number, thresholds: readonly Threshold[]): Threshold["level"] | undefined {
  const start = (threshold: Threshold) => threshold.value ?? -Number.MAX_VALUE;
  const reached = thresholds.filter((threshold) => value >= start(threshold));
  return reached.toSorted((a, b) => start(a) - start(b)).at(-1)?.level;
}

function scaleEnd({ min, max, unit, thresholds }: GaugePanel, readings: readonly Reading[]): number {
  const highest = [...readings, ...thresholds].reduce((high, { value }) => Math.max(high, value ?? min), min);
  const power = 10 ** Math.floor(Math.log10(highest));
  const round = [2, 5, 10].map((factor) => factor * power).find((end) => end > highest);
  return max ?? FULL_SCALES[unit] ?? round ?? highest + 1;
}
