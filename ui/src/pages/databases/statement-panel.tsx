import { CopyButton } from "../../components/copy-button";
import { Name } from "../../components/name";
import { Rate } from "../../components/rate";
import { SelectionPanel } from "../../components/selection-panel";
import { ServiceLink } from "../../components/service-link";
import { ErrorRateLink } from "../../components/traces-link";
import { formatDuration, formatPercent, plural } from "../../format";
import { link } from "../../state/location";
import type { Statement } from "./types";

/** The whole text, the numbers and the callers of the selected statement. */
export function StatementPanel({ statement }: { statement: Statement | undefined }) {
  return (
    <SelectionPanel name="statement">
      {statement ? (
        <StatementDetails statement={statement} />
      ) : (
        <p class="notice">This statement is not among the top statements of this time range.</p>
      )}
    </SelectionPanel>
  );
}

function StatementDetails({ statement }: { statement: Statement }) {
  const { q, latency_ns, callers } = statement;
  return (
    <>
      <h2>
        <Name value={statement.summary ?? statement.collection ?? "Statement"} />
      </h2>
      <pre tabIndex={0}>{statement.statement}</pre>
      <div class="tools">
        <a class="button main" href={link("/traces", { q, sort: "duration" })}>
          Show traces
        </a>
        <CopyButton text={statement.statement} />
      </div>
      <dl>
        <dt>Calls</dt>
        <dd>
          {plural(statement.calls, "call")}, <Rate value={statement} />
        </dd>
        <dt>Errors</dt>
        <dd>
          <ErrorRateLink q={q} ratio={statement.error_ratio} />
        </dd>
        {(["p50", "p95", "p99", "max"] as const).map((name) => (
          <>
            <dt>{name}</dt>
            <dd>{formatDuration(latency_ns[name])}</dd>
          </>
        ))}
        <dt>Total time</dt>
        <dd>
          {formatDuration(statement.total_ns)}, {formatPercent(statement.time_share)} of all statements
        </dd>
      </dl>
      <h3>Callers</h3>
      <ul class="state-items">
        {callers.map(({ service, calls }) => (
          <li key={service}>
            <div>
              <ServiceLink name={service} />
            </div>
            <span>{plural(calls, "call")}</span>
          </li>
        ))}
      </ul>
    </>
  );
}
