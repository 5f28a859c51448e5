import type { ComponentChildren } from "preact";

import type { Severity } from "../api/alert-summary";
import type { PanelDraft } from "../api/types";
import type { ExplainSubject } from "./explain-link";
import { SERIES_COLOURS, distinctColours, serviceColour, serviceColours } from "./service-colour";

/** A line of a chart. */
export interface Series {
  name: string;
  values: readonly (number | null)[];
  /** Where a world map draws it. */
  country?: string | undefined;
  /** A CSS colour. The default depends on the place of the line in the chart. */
  colour?: string;
  /** The service that it shows. Its colour can change, so that it differs clearly from those of the other services. */
  service?: string;
  /** In pixels, for a line that stands out, or shows on both sides of a line above it. */
  width?: number;
  /** Whether it is a comparison, such as an earlier period. Only comparisons are dashed. */
  isReference?: boolean;
  /** Whether a reference is a trend or a forecast, which is dotted. */
  isEstimate?: boolean;
  /** The name of the line that a reference belongs to. The legend lists only that line, and selects both. */
  derivedFrom?: string;
  /** Whether to draw it thin and grey until it is hovered, because other series have a problem. */
  isMuted?: boolean;
  /** Whether its values come from so few requests that they do not set the axis. */
  isSparse?: boolean;
  /** The expected range at each time, which is drawn as a band. */
  expected?: { low: readonly (number | null)[]; high: readonly (number | null)[] };
}

export type StyledSeries = Series & { colour: string };

/** A period in which an alert fired, in seconds since 1970. */
export interface Marker {
  name: string;
  severity: Severity;
  from: number;
  to: number;
}

/** The time at which a service changed its version, in seconds since 1970. */
export interface Release {
  label: string;
  time: number;
}

export interface ChartProps {
  title: string;
  /** Formats a value with its unit. */
  format: (value: number) => string;
  /** Seconds since 1970, ascending. Each series has one value or null per time, or ends earlier. */
  times: readonly number[];
  series: readonly Series[];
  /** Whether the values are counts, which are drawn as stacked bars. */
  isCount?: boolean;
  /** A horizontal line, such as the threshold of an alert. With `onChange`, users can drag it. */
  threshold?: { value: number; onChange?: (value: number) => void };
  /** Whether a single line has a legend too, because the title does not say which one it is. */
  namesOnlyLine?: boolean;
  /** Whether the axis reaches the outliers from the start. */
  showsOutliers?: boolean;
  /** The height of the plot in pixels. */
  height?: number;
  /** The share of each step that its values cover, see `stepCoverage`. Steps below 1 are marked as incomplete. */
  coverage?: readonly number[];
  /** Called with the start and end of a selection, in seconds since 1970. */
  onSelect?: (from: number, to: number) => void;
  /** Additional text for the tooltip, one per time. */
  notes?: readonly string[];
  markers?: readonly Marker[];
  releases?: readonly Release[];
  /** The chart as a panel of a dashboard. Its menu derives alerts from it, and for spans also traces and explanations. */
  panel?: PanelDraft;
  /** The filter for "View traces", if it does not follow from the panel. */
  traces?: string;
  /** What "Explain" analyzes, if it does not follow from the panel. */
  explain?: ExplainSubject;
  /** Whether to show it as a table, for a page that has its own menu for the chart. */
  isTable?: boolean;
  /** A text below the legend that explains the lines. */
  footnote?: string;
  /** Buttons for the caption. */
  actions?: ComponentChildren;
}

/** A chart as it is drawn. */
export interface PlotProps extends ChartProps {
  series: readonly StyledSeries[];
  /** The end of the value axis, if outliers lie above it. */
  ceiling: number | undefined;
  /** The name of the line that is hovered in the legend. */
  hovered: string;
  /** The ends of the time axis. The value axis then has a fixed width, so that times have known places. */
  bounds?: readonly [from: number, to: number];
}

export const ERROR_COLOUR = "var(--bad-mark)";
/** Return the lengths of a dash and a gap of a reference in pixels. */
export const dashPattern = ({ isEstimate }: Series): [dash: number, gap: number] => (isEstimate ? [1.5, 2] : [4, 3]);
/** The last value of a line is current if it is in one of this many last steps. */
const CURRENT_STEPS = 3;

/** Give each line a colour of its own. If there are more lines than colours, the lowest ones are grey. */
export function styleSeries(series: readonly Series[]): StyledSeries[] {
  const peak = ({ values }: Series) => values.reduce<number>((max, value) => Math.max(max, value ?? 0), 0);
  // The first colours differ most, so grey lines do not use them up.
  const greyLast = series.toSorted((a, b) => Number(a.isMuted ?? false) - Number(b.isMuted ?? false));
  const lines = series.map((line) => ({
    colour: line.isReference ? "var(--muted)" : SERIES_COLOURS[greyLast.indexOf(line) % SERIES_COLOURS.length]!,
    ...line,
    // Without errors, nothing is red.
    ...(line.colour === ERROR_COLOUR && peak(line) === 0 && { colour: "var(--muted)" }),
  }));
  const candidates = lines.filter(({ isMuted, isReference }) => !isMuted && !isReference);
  const coloured = candidates.toSorted((a, b) => peak(b) - peak(a)).slice(0, SERIES_COLOURS.length);
  const colours = distinctColours(separateServices(coloured));
  return lines.map((line) => {
    const colour = colours[coloured.indexOf(line)];
    return colour ? { ...line, colour } : { ...line, isMuted: !line.isReference };
  });
}

/** Give the lines that have the colour of their service colours that differ as much as possible. */
function separateServices(lines: readonly StyledSeries[]): StyledSeries[] {
  const ofServices = lines.filter(({ service, colour }) => service !== undefined && colour === serviceColour(service));
  const colours = serviceColours(ofServices.map(({ service }) => service!));
  return lines.map((line) => ({ ...line, colour: colours[ofServices.indexOf(line)] ?? line.colour }));
}

/** Return lines in the order in which they are drawn: grey ones first, and errors last, so that nothing hides them. */
export function inDrawingOrder(series: readonly StyledSeries[]): StyledSeries[] {
  const layer = ({ colour, isMuted }: StyledSeries) => (isMuted ? 0 : colour === ERROR_COLOUR ? 2 : 1);
  return series.toSorted((a, b) => layer(a) - layer(b));
}

/** Return the sum of counts, or else the latest value, if possible that of a complete step. */
export function currentValue({ values }: Series, { isCount, coverage = [] }: ChartProps): number | null {
  if (isCount) return values.reduce<number>((sum, value) => sum + (value ?? 0), 0);
  const complete = values.map((value, index) => ((coverage[index] ?? 1) < 1 ? null : value));
  const latest = (all: typeof values) => all.slice(-CURRENT_STEPS).findLast((value) => value !== null);
  return latest(complete) ?? latest(values) ?? null;
}

/** Return the expected range of a line at an index as text, or "" if it has none. */
export function formatExpected({ expected }: Series, index: number, format: ChartProps["format"]): string {
  const [low, high] = [expected?.low[index], expected?.high[index]];
  return low == null || high == null ? "" : `expected ${format(low)} to ${format(high)}`;
}

/** Return what the values of a step do not show: its releases, and whether it is incomplete. */
export function stepRemarks({ times, coverage, releases = [] }: ChartProps, index: number): string[] {
  const [start = 0, end = Infinity] = [times[index], times[index + 1]];
  return [
    ...releases.filter(({ time }) => time >= start && time < end).map(({ label }) => `Release ${label}`),
    ...((coverage?.[index] ?? 1) < 1 ? ["Incomplete interval"] : []),
  ];
}

/** Return the CSS background of a short sample of a line. */
export function lineSample(line: StyledSeries): string {
  const { colour, isMuted, isReference } = line;
  const [dash, gap] = dashPattern(line);
  if (isReference) return `repeating-linear-gradient(90deg, ${colour} 0 ${dash}px, transparent 0 ${dash + gap}px)`;
  return isMuted ? "var(--muted)" : colour;
}
