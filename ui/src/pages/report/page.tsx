import { useEffect, useState } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { ReportScheduleAnswer, ReportSection, WeeklyReport } from "../../api/schemas";
import { Card } from "../../components/card";
import { QueryContent } from "../../components/query-content";
import { StateIcon } from "../../components/state";
import { link, linkHere, parameter, setParameters } from "../../state/location";
import "./report.css";
import { SCHEDULE_PATH, Schedule } from "./schedule";

export function ReportPage() {
  const week = parameter("week");
  // The weekday and the time zone of the schedule decide what a week is.
  const [changes, setChanges] = useState(0);
  const options = { refetchOnUpdate: false, revision: String(changes) };
  const report = useQuery<WeeklyReport>("/api/v1/weekly-report", week ? { week } : {}, options);
  const schedule = useQuery<ReportScheduleAnswer>(SCHEDULE_PATH, {}, options);
  // A new installation has nothing to show for last week, so the page opens the current one.
  useEffect(() => {
    if (week || report.isLoading || !report.data?.next_week || report.data.sections.some(hasEvidence)) return;
    setParameters({ week: report.data.next_week }, { replace: true });
  }, [week, report.isLoading, report.data]);
  return (
    <div class="stack report">
      <QueryContent query={schedule}>
        {(answer) => <Schedule {...answer} week={week} reload={() => setChanges(changes + 1)} />}
      </QueryContent>
      <QueryContent query={report}>
        {({ title, sections, previous_week, next_week }) => (
          <div class="stack report">
            <div class="tools">
              <h2>{title}</h2>
              <a class="button" href={linkHere({ week: previous_week })}>
                Previous week
              </a>
              {next_week && (
                <a class="button" href={linkHere({ week: next_week })}>
                  Next week
                </a>
              )}
            </div>
            {sections.map((section) => (
              <Section key={section.title} {...section} />
            ))}
          </div>
        )}
      </QueryContent>
    </div>
  );
}

function hasEvidence({ known, entries }: ReportSection): boolean {
  if (entries.length === 0) return known;
  return entries.some((entry) => entry.state !== "unknown");
}

function Section({ title, summary, known, entries, total }: ReportSection) {
  return (
    <Card title={title}>
      <p class={known ? "" : "quiet"}>{summary}</p>
      <ul>
        {entries.map((entry) => (
          <li key={entry.title + entry.text}>
            <span class="report-subject">
              {entry.state !== "info" && (
                <span role="img" aria-label={entry.state}>
                  <StateIcon state={entry.state} />
                </span>
              )}
              <a href={detailsLink(entry.path)}>
                <bdi>{entry.title}</bdi>
              </a>
            </span>
            <bdi>
              {entry.text} {entry.cause}
            </bdi>
          </li>
        ))}
      </ul>
      {total > entries.length && <p class="quiet">{total - entries.length} more are not listed.</p>}
    </Card>
  );
}

/** The time range in the path replaces the one that the user has selected on other pages. */
function detailsLink(path: string): string {
  return link(path, Object.fromEntries(new URLSearchParams(path.split("?")[1])));
}
