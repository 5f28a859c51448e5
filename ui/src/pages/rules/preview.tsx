/** What a rule would have done in the recent past. */
import { useEffect, useMemo, useState } from "preact/hooks";

import { type Fetch, useLoad } from "../../api/query";
import type { AlertAnswer, ReplayAnswer, RulePreviewAnswer } from "../../api/schemas";
import { Chart, ChartPlaceholder } from "../../components/chart";
import type { ChartProps, Series } from "../../components/chart-series";
import { copyText } from "../../components/clipboard";
import { withManualLinks } from "../../components/manual-link";
import { groupColour } from "../../components/time-series";
import { describeLength, formatTime, plural } from "../../format";
import { parseDuration } from "../../state/instant";
import { queryRange } from "../dashboards/panels/promql";
import { type Trial, useTrial } from "./requests";
import "./rules.css";
import { valueFormat } from "./words";

const PERIODS = ["6h", "24h", "7d"] as const;
const MAX_STEPS = 1440;
const MIN_STEPS = 30;
const MAX_LINES = 6;
const LOGQL_PATH = "/loki/api/v1/query_range";

export const useRulePreview = (body: object | undefined) => useTrial<RulePreviewAnswer>("/api/v1/alerts/preview", body);

/** Return a function that sends the range queries of PromQL's panels to the endpoint of a language. */
export const inLanguage = (language: RulePreviewAnswer["language"], fetch: Fetch): Fetch =>
  language === "logql" ? (_, parameters) => fetch(LOGQL_PATH, parameters) : fetch;

interface Props {
  preview: Trial<RulePreviewAnswer>;
  unit: string;
  threshold: ChartProps["threshold"] | undefined;
  /** Decides whether the highest or the lowest of many series are drawn. */
  operator: string | null;
  /** Called with the values of each new query. */
  onValues?: (series: readonly Series[]) => void;
}

/** The values of a rule with its threshold, and the times at which it would have fired. */
export function Preview({ preview, unit, threshold, operator, onValues }: Props) {
  const [period, setPeriod] = useState<string>("24h");
  const query = preview.result?.query;
  const lines = useLoad(query ? `${period} ${String(preview.result?.group.environment)} ${query}` : "", (fetch) => loadLines(preview.result!, period, fetch), {
    refetchOnUpdate: false,
  });
  useEffect(() => lines.data && onValues?.(lines.data.series), [lines.data]);
  const isSettled = preview.result && !preview.isLoading && !lines.isLoading;
  const replay = useTrial<ReplayAnswer>(
    "/api/v1/alerts/replay",
    isSettled ? { group: preview.result?.group, from: `now-${period}` } : undefined,
  );
  const fired = useMemo(() => replay.result?.alerts.filter((alert) => alert.fired) ?? [], [replay.result]);
  const markers = useMemo(() => fired.map(toMarker), [fired]);
  const isLowerLimit = operator?.startsWith("<") ?? false;
  const total = lines.data?.series.length ?? 0;
  const series = useMemo(() => extremes(lines.data?.series ?? [], isLowerLimit ? -1 : 1), [lines.data, isLowerLimit]);
  const title = `Last ${describeLength(period)}`;
  const error = preview.error ?? lines.error?.detail;
  if (error)
    return (
      <p class="notice problem whole-row" role="alert">
        {withManualLinks(error)}
      </p>
    );
  const periods = (
    <div class="choice" role="group" aria-label="Period of the preview">
      {PERIODS.map((option) => (
        <button key={option} type="button" aria-pressed={option === period} onClick={() => setPeriod(option)}>
          {option}
        </button>
      ))}
    </div>
  );
  return (
    <section class="rule-preview whole-row" aria-label="Preview">
      <p role="status" class={replay.isLoading ? "quiet" : ""}>
        {replay.isLoading ? (
          "Checking when it would have fired…"
        ) : (
          <Verdict replay={replay} count={fired.length} hasValues={total > 0} />
        )}
      </p>
      {lines.data ? (
        <Chart
          {...{ title, markers }}
          times={lines.data.times}
          series={series}
          format={valueFormat(unit)}
          actions={periods}
          {...(threshold && { threshold })}
        />
      ) : (
        <ChartPlaceholder title={title} />
      )}
      {total > MAX_LINES && (
        <small class="quiet">
          The chart shows the {isLowerLimit ? "lowest" : "highest"} {MAX_LINES} of {total} series.
        </small>
      )}
      {fired.length > 0 && !replay.isLoading && (
        <details>
          <summary>Show the alerts</summary>
          <ul>
            {fired.map(({ fired, ended, annotations, name }) => (
              <li>
                <span class="quiet">
                  {formatTime(fired!)} to {ended ? formatTime(ended) : "now"}
                </span>{" "}
                <bdi>{annotations["summary"] ?? name}</bdi>
              </li>
            ))}
          </ul>
        </details>
      )}
    </section>
  );
}

function Verdict({
  replay: { result, error },
  count,
  hasValues,
}: {
  replay: Trial<ReplayAnswer>;
  count: number;
  hasValues: boolean;
}) {
  const problem = error ?? result?.errors.join("; ");
  if (problem) return <span class="bad">The rule cannot be replayed: {problem}</span>;
  if (!count) return <strong>Would not have fired{hasValues ? "" : ": there are no values in this period"}</strong>;
  return (
    <strong class="warn">
      Would have fired {result?.meta.truncated && "at least "}
      {count === 1 ? "once" : plural(count, "time")}
    </strong>
  );
}

export function CopyYamlButton({ preview: { result, isLoading } }: { preview: Trial<RulePreviewAnswer> }) {
  const [copied, setCopied] = useState<{ yaml: string; message: string }>();
  const copy = async (yaml: string) => setCopied({ yaml, message: (await copyText(yaml)) ? "Copied" : "Cannot copy" });
  return (
    <button type="button" disabled={!result || isLoading} onClick={() => void copy(result!.yaml)}>
      <span aria-live="polite">{copied && copied.yaml === result?.yaml ? copied.message : "Copy as YAML"}</span>
    </button>
  );
}

/** Return the series of a query, without the time before its first value. */
async function loadLines({ query: expr, language, group }: RulePreviewAnswer, period: string, fetchPath: Fetch) {
  // The rule has its own environment, whatever the page behind the form shows.
  const fetch = inLanguage(language, (path, parameters) => fetchPath(path, { ...parameters, environment: String(group.environment ?? "") }));
  const [length, now] = [parseDuration(period), Date.now() / 1000];
  const step = Math.ceil(length / MAX_STEPS / 60) * 60;
  const { times, series } = await queryRange([{ expr, legend: "" }], new Map(), fetch, [now - length, now], step);
  const lines = series.filter(({ values }) => values.some((value) => value !== null));
  const first = times.findIndex((_, index) => lines.some(({ values }) => values[index] !== null));
  const start = Math.max(0, Math.min(first, times.length - MIN_STEPS));
  return {
    times: times.slice(start),
    series: lines.map(
      ({ name, labels, values }): Series => ({ name, values: values.slice(start), ...groupColour(labels) }),
    ),
  };
}

/** Return the series that reach the highest values, or with the sign -1 the lowest. */
function extremes(series: readonly Series[], sign: 1 | -1): Series[] {
  return series
    .map((line) => ({
      line,
      peak: Math.max(...line.values.map((value) => (value === null ? -Infinity : sign * value))),
    }))
    .sort((a, b) => b.peak - a.peak)
    .slice(0, MAX_LINES)
    .map(({ line }) => line);
}

function toMarker({ name, severity, fired, ended }: AlertAnswer) {
  return { name, severity, from: Number(fired) / 1e9, to: ended ? Number(ended) / 1e9 : Date.now() / 1000 };
}
