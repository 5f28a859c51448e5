import "./logs.css";

import { useQuery } from "../../api/query";
import type { LogPattern, PatternsAnswer, ReleasesAnswer } from "../../api/schemas";
import { Badge } from "../../components/badge";
import { EmptyState } from "../../components/empty-state";
import { Name } from "../../components/name";
import { ErrorNotice, QueryContent } from "../../components/query-content";
import { SelectControl } from "../../components/select";
import { ShareBar } from "../../components/share-bar";
import { ExportItem } from "../../shell/export-item";
import { type Column, Table } from "../../components/table";
import { joinConditions, serviceInFilter } from "../../filter/conditions";
import { displayName, formatCount, formatTime, plural } from "../../format";
import { link, parameter, setParameters } from "../../state/location";
import { range } from "../../state/range";
import { type Rows, downloadCsv } from "../dashboards/csv";
import { NoMatches } from "./no-logs";
import { FAILED_TRACES, type Selection, recordsLink } from "./selection";
import { LogSeverity } from "./severity";
import { visibleText } from "./text";

export const PATTERNS_PATH = "/api/v1/logs/patterns";
const MODES = { "": "Most frequent", release: "New in a release", failures: "In failed traces" } as const;
/** Grouping reads all selected records. */
const PACE = { minPauseMs: 30_000 };

/** The patterns of the selected records, on request compared with other versions or with traces without errors. */
export function Patterns({ selection }: { selection: Selection }) {
  const mode = Object.hasOwn(MODES, parameter("by")) ? parameter("by") : "";
  const service = serviceInFilter(selection.q);
  const releasesQuery = useQuery<ReleasesAnswer>(mode === "release" ? "/api/v1/releases" : "", { ...range.value, services: service }, PACE);
  const releases = new Map(releasesQuery.data?.releases.toReversed().map((each) => [`${each.service} ${each.version}`, each]));
  const [releaseName = ""] = releases.has(parameter("release")) ? [parameter("release")] : releases.keys();
  const release = mode === "release" && !releasesQuery.isLoading ? releases.get(releaseName) : undefined;
  const compare = mode === "failures" ? FAILED_TRACES : "";
  const parameters = { ...range.value, ...selection, compare, service: release?.service, release: release?.version };
  const query = useQuery<PatternsAnswer>(mode === "release" && !release ? "" : PATTERNS_PATH, parameters, PACE);
  const href = ({ q, is_new, difference }: LogPattern) =>
    recordsLink(joinConditions([q, is_new === null || !release ? "" : `resource."service.version" = ${JSON.stringify(release.version)}`]), {
      ...(difference?.selected && !selection.traces ? { traces: FAILED_TRACES } : {}),
    });
  return (
    <div>
      {query.data && <ExportItem run={() => downloadCsv("log-patterns", patternRows(query.data!))} />}
      <div class="tools logs-summary">
        <div class="choice" role="group" aria-label="Patterns">
          {Object.entries(MODES).map(([name, title]) => (
            <button key={name} type="button" aria-pressed={mode === name} onClick={() => setParameters({ by: name })}>
              {title}
            </button>
          ))}
        </div>
        {release && (
          <SelectControl
            label="Release"
            value={releaseName}
            set={(name) => setParameters({ release: name })}
            options={[...releases.keys()].map((name) => [name, displayName(name)])}
          />
        )}
      </div>
      {mode === "release" && !release ? (
        <QueryContent query={releasesQuery}>
          {() => (
            <EmptyState icon="flag" title="No release">
              {service ? "This service has not" : "No service has"} changed its <code>service.version</code> in this time range.
            </EmptyState>
          )}
        </QueryContent>
      ) : (
        <QueryContent query={query}>
          {(answer) =>
            answer.patterns.length || answer.comparison ? (
              <>
                <p class="logs-summary" role="status">
                  {describePatterns(answer)}
                </p>
                {answer.patterns.length > 0 && <PatternTable answer={answer} href={href} subject="Failed traces" />}
              </>
            ) : (
              <NoMatches selection={selection} freshness={answer.meta.freshness} />
            )
          }
        </QueryContent>
      )}
    </div>
  );
}

function describePatterns({ patterns, records, other, release, comparison }: PatternsAnswer): string {
  const isOrAre = (count: number) => `${count ? plural(count, "pattern") : "No pattern"} ${count > 1 ? "are" : "is"}`;
  if (comparison) {
    const { selected_looked_at: failed, rest_looked_at: others } = comparison;
    if (!failed) return "No trace has failed in this time range.";
    if (!others) return "There are no traces without errors to compare the failed ones with.";
    const count = patterns.filter(({ difference }) => difference?.significant && isMoreFrequent(difference)).length;
    return `${isOrAre(count)} clearly more frequent in ${plural(failed, "failed trace")} than in ${plural(others, "other")}.`;
  }
  const rest = other ? ` Rarer patterns have ${plural(other, "record")}.` : "";
  if (!release) return `${plural(patterns.length, "pattern")} in ${plural(records - other, "record")}.${rest}`;
  if (!release.other_versions) return `No other version has sent such records, so there is nothing to compare with.${rest}`;
  const count = patterns.filter(({ is_new }) => is_new).length;
  return `${isOrAre(count)} new in this release, compared with ${plural(release.other_versions, "record")} of other versions.${rest}`;
}

const isMoreFrequent = ({ selected_share, rest_share }: NonNullable<LogPattern["difference"]>) => selected_share > rest_share;

interface TableProps {
  answer: PatternsAnswer;
  /** Returns the URL of the records of a pattern. */
  href: (pattern: LogPattern) => string;
  /** The heading for the traces that a comparison selects. */
  subject?: string;
}

export function PatternTable({ answer: { patterns, records, release, comparison }, href, subject = "" }: TableProps) {
  const share = (title: string, value: (row: LogPattern) => number, isMarked = (_: LogPattern) => false): Column<LogPattern> => ({
    title,
    cell: (row) => <ShareBar value={value(row)} class={isMarked(row) ? "more" : ""} />,
    width: 7.5,
  });
  const columns: (Column<LogPattern> | false | null)[] = [
    { title: "Severity", cell: (row) => <LogSeverity severity={row.severity} />, width: 6.25, priority: 2 },
    { title: "Pattern", cell: (row) => <PatternCell pattern={row} href={href(row)} />, width: "auto" },
    { title: "Service", cell: (row) => <Name value={row.service} />, sortValue: (row) => row.service, priority: 2 },
    !comparison && { title: "Records", cell: (row) => formatCount(row.records), sortValue: (row) => row.records, width: 5.5 },
    !comparison && !release && { ...share("Share", (row) => row.records / records), priority: 3 },
    release && { title: "First seen", cell: (row) => formatTime(row.first_seen), width: 9, priority: 3 },
    comparison && share(subject, (row) => row.difference!.selected_share, (row) => row.difference!.significant && isMoreFrequent(row.difference!)),
    comparison && { ...share("Other traces", (row) => row.difference!.rest_share), priority: 2 },
  ];
  return <Table caption="Log patterns" columns={columns.flatMap((column) => column || [])} rows={patterns} rowKey={({ q }) => q} />;
}

function PatternCell({ pattern: { pattern, example, is_new, difference }, href }: { pattern: LogPattern; href: string }) {
  const words = visibleText(pattern).split(/(?<!\S)(\*)(?!\S)/);
  return (
    <span class="with-badge log-pattern">
      <a class="log-text" href={href} title={visibleText(example)}>
        {pattern ? words.map((text, index) => (index % 2 ? <span class="quiet">*</span> : text)) : "(no message)"}
      </a>
      {is_new && <Badge tone="warning">New</Badge>}
      {difference?.significant && (isMoreFrequent(difference) ? <Badge tone="bad">More frequent</Badge> : <Badge>Rarer</Badge>)}
    </span>
  );
}

/** The patterns that traces with a span that matches a filter have more or less often than others, if there are any. */
export function PatternDifferences({ filter }: { filter: string }) {
  const { data, error, isLoading } = useQuery<PatternsAnswer>(PATTERNS_PATH, { ...range.value, compare: filter, limit: 10 }, PACE);
  const patterns = data?.patterns.filter(({ difference }) => difference?.significant) ?? [];
  if (error) return <ErrorNotice error={error} />;
  if (!data || isLoading || !patterns.length) return null;
  const href = ({ q, difference }: LogPattern) => link("/logs", { q, traces: difference?.selected ? filter : "" });
  return (
    <section class="log-differences" aria-label="Logs of these traces">
      <h2>Their traces log differently</h2>
      <PatternTable answer={{ ...data, patterns }} href={href} subject="Their traces" />
    </section>
  );
}

/** Return patterns for a CSV file. */
export function patternRows({ patterns, other }: PatternsAnswer): Rows {
  return [
    ["service", "pattern", "severity", "records", "example"],
    ...patterns.map((row) => [visibleText(row.service), visibleText(row.pattern), row.severity, row.records, visibleText(row.example)]),
    ...(other ? [["", "(other)", "", other, ""]] : []),
  ];
}
