import { summaryLoadedAt } from "../../api/alert-summary";
import { useQuery } from "../../api/query";
import type { RulesAnswer, SlosAnswer } from "../../api/schemas";
import { currentMinute } from "../../components/age";
import { Name } from "../../components/name";
import { ErrorNotice, QueryContent } from "../../components/query-content";
import { SearchField, searchText } from "../../components/search-field";
import { type Column, Table } from "../../components/table";
import { formatDuration, formatPercent } from "../../format";
import { labelMatchers } from "./matchers";
import { ReplayButton, ReplayResult, useReplay } from "./replay";
import { useAlertQuery } from "./requests";
import { TruncationNotice, formatValue } from "./text";
import type { Objective, Rule, RuleGroup } from "./types";

const MAX_RULES = 300;
const DAY_NS = 86_400e9;
const SOURCES: Readonly<Record<string, string>> = { builtin: "built-in", api: "created through the API" };

/** The objectives, and all rules by group. */
export function RulesView() {
  const search = searchText().trim();
  const parameters = { search, limit: MAX_RULES };
  const query = useAlertQuery<RulesAnswer>(
    "/api/v1/alerts/rules",
    parameters,
    summaryLoadedAt.value,
  );
  return (
    <>
      <Objectives />
      <p class="tools">
        <SearchField label="Find" isMainFilter />
        <span class="quiet">Nearness compares the value with the threshold, which is reached at 100 %.</span>
      </p>
      <QueryContent query={query}>
        {({ groups, meta }) => (
          <>
            {groups.length === 0 && (
              <p class="notice">
                {search ? "No rule or group has this name." : "No rules. Add rule_files to the alerting file."}
              </p>
            )}
            {groups.map((group) => (
              <Group key={group.key} group={group} />
            ))}
            <TruncationNotice meta={meta} hint="Search for a name." />
          </>
        )}
      </QueryContent>
    </>
  );
}

function Group({ group }: { group: RuleGroup }) {
  const replay = useReplay(group.key);
  const facts = [
    SOURCES[group.source] ?? group.source,
    group.paused ? "paused" : `every ${formatDuration(group.interval_ns)}`,
    group.behind && "evaluation is behind",
  ];
  return (
    <section class="rule-group">
      <div class="alert-line">
        <h2>
          <Name value={group.name} />
        </h2>
        <span class="quiet grows">{facts.filter(Boolean).join(" · ")}</span>
        {!group.paused && group.rules.some(({ type }) => type === "alert") && <ReplayButton replay={replay} />}
      </div>
      <ReplayResult replay={replay} />
      <ul class="alert-items">
        {group.rules.map((rule) => (
          <RuleItem key={rule.id} rule={rule} />
        ))}
      </ul>
    </section>
  );
}

function RuleItem({ rule }: { rule: Rule }) {
  return (
    <li data-row>
      <details>
        <summary class="rule-line">
          <span>
            <Name value={rule.name} /> <code class="quiet">{labelMatchers(rule.labels)}</code>{" "}
            {rule.type === "record" && <span class="badge">recorded series</span>}{" "}
            {rule.firing > 0 && <span class="badge severity-error">{rule.firing} firing</span>}{" "}
            {rule.pending > 0 && <span class="badge severity-warning">{rule.pending} pending</span>}
          </span>
          <span class={rule.health === "error" ? "bad" : "quiet"}>
            {rule.health === "unknown" ? "not evaluated" : rule.health}
          </span>
          <span>{rule.value !== null && `value ${formatValue(rule.value)}`}</span>
          {rule.nearness !== null && <Share label="nearness" ratio={rule.nearness} isBad={rule.nearness >= 1} />}
        </summary>
        <pre>{rule.expr.trim()}</pre>
        {rule.for_ns > 0 && <p class="quiet">Fires after {formatDuration(rule.for_ns)}.</p>}
      </details>
      {rule.error && <p class="bad">{rule.error}</p>}
    </li>
  );
}

function Share({ label = "", ratio, isBad }: { label?: string; ratio: number; isBad: boolean }) {
  return (
    <span class="share">
      <i class={isBad ? "more" : ""} style={{ width: `${Math.min(1, Math.abs(ratio)) * 100}%` }} />
      {label} {ratio < 0 && "−"}
      {formatPercent(Math.abs(ratio))}
    </span>
  );
}

const OBJECTIVE_COLUMNS: readonly Column<Objective>[] = [
  { title: "Name", cell: ({ name }) => <Name value={name} />, width: "auto" },
  {
    title: "Objective",
    cell: ({ objective, window_ns: window }) =>
      `${objective} % in ${window % DAY_NS ? formatDuration(window) : `${window / DAY_NS} d`}`,
    width: 10,
    priority: 2,
  },
  { title: "Burn rate, 1 h", cell: ({ burn_rates }) => formatValue(burn_rates["1h"] ?? null), width: 8, priority: 3 },
  { title: "Remaining budget", cell: ({ remaining }) => <Share ratio={remaining} isBad={remaining < 0} />, width: 10 },
];

function Objectives() {
  const options = { refetchOnUpdate: false, revision: String(currentMinute.value) };
  const { data, error } = useQuery<SlosAnswer>("/api/v1/slos", {}, options);
  if (error) return <ErrorNotice error={error} />;
  return data?.slos.length ? (
    <>
      <h2>Objectives</h2>
      <Table caption="Objectives" columns={OBJECTIVE_COLUMNS} rows={data.slos} rowKey={({ name }) => name} />
    </>
  ) : null;
}
