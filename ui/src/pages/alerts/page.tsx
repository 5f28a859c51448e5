import { alertSummary, alertSummaryError } from "../../api/alert-summary";
import { describeRequirement } from "../../api/me";
import type { AlertingSummaryAnswer } from "../../api/schemas";
import { ErrorNotice, Loading } from "../../components/query-content";
import { plural, formatTime } from "../../format";
import { link, navigate, parameter } from "../../state/location";
import "./alerts.css";
import { IncidentsView } from "./incidents";
import { MessagesView } from "./messages";
import { RulesView } from "./rules";
import { SilencesView } from "./silences";

const VIEWS = [
  { name: "", title: "Incidents", component: IncidentsView },
  { name: "rules", title: "Rules", component: RulesView },
  { name: "silences", title: "Silences", component: SilencesView },
  { name: "messages", title: "Messages", component: MessagesView },
] as const;

/** Incidents, rules, silences and notifications, below the problems of alerting itself. */
export function AlertsPage() {
  const [summary, error] = [alertSummary.value, alertSummaryError.value];
  if (!summary) return error ? <ErrorNotice error={error} /> : <Loading>Loading…</Loading>;
  const view = VIEWS.find(({ name }) => name === parameter("view")) ?? VIEWS[0];
  const problems = describeProblems(summary);
  return (
    <div class="alerts">
      {error && <ErrorNotice error={error} />}
      {problems.length > 0 && (
        <div class="notice problem" role="alert">
          {problems.map((problem) => (
            <p>{problem}</p>
          ))}
        </div>
      )}
      {summary.configuration_warnings.map((warning) => (
        <p class="notice">{warning}</p>
      ))}
      <div class="choice" role="group" aria-label="View">
        {VIEWS.map(({ name, title }) => (
          <button
            key={name}
            type="button"
            aria-pressed={view.name === name}
            onClick={() => navigate(link("/alerts", { view: name }))}
          >
            {title}
          </button>
        ))}
      </div>
      {!summary.can_write && (
        <p id="read-only" class="notice">
          You can only read. {describeRequirement("acknowledge, silence or send tests")}
        </p>
      )}
      <view.component />
    </div>
  );
}

function describeProblems(summary: AlertingSummaryAnswer): string[] {
  const { configuration_error, store_error, leader, files_differ, groups_behind } = summary;
  return [
    configuration_error && `The configuration is invalid, so the previous one stays in use: ${configuration_error}`,
    store_error && `The store is unavailable, so no rules are evaluated: ${store_error}`,
    !store_error && !leader && "No process evaluates rules at the moment.",
    files_differ && "The process that evaluates rules has other files than the one that serves this page.",
    groups_behind.length > 0 && `The evaluation of ${plural(groups_behind.length, "rule group")} is behind.`,
    ...summary.failing_receivers.map(
      ({ receiver, since, response }) =>
        `Delivery to ${receiver} has been failing since ${formatTime(since)}: ${response}`,
    ),
  ].filter((problem): problem is string => Boolean(problem));
}
