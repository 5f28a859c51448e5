import { useState } from "preact/hooks";

import { usePresent } from "../../api/query";
import type { AgentAnswer } from "../../api/schemas";
import { withCode } from "../../components/inline-code";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { StateCounts, StateLabel } from "../../components/state";
import { formatTime, plural } from "../../format";
import { link } from "../../state/location";

const FIRST_CHECKS = 10;
const MAX_CHECKS = 10_000;

/** The runtime and the errors of a host's agent, and whether it can run its checks. */
export function AgentState({ id }: { id: string }) {
  const [limit, setLimit] = useState(FIRST_CHECKS);
  const query = usePresent<AgentAnswer>(`/api/v1/agents/${encodeURIComponent(id)}`, { limit: String(limit) });
  return (
    <section class="agent-state" aria-label="Agent">
      <h3>Agent</h3>
      <QueryContent query={query}>
        {(agent) => (
          <>
            <Facts agent={agent} />
            {agent.checks.length > 0 && <Checks agent={agent} />}
            {agent.meta.truncated && limit < MAX_CHECKS && (
              <button type="button" onClick={() => setLimit(MAX_CHECKS)}>
                Show {plural(Math.min(agent.meta.total, MAX_CHECKS), "check")}
              </button>
            )}
          </>
        )}
      </QueryContent>
    </section>
  );
}

function Facts({ agent }: { agent: AgentAnswer }) {
  const noSync = agent.errors === null ? "unknown" : "none since the start";
  const facts = {
    Runtime: agent.runtime ?? "unknown",
    Platform: agent.platform ?? "unknown",
    Synchronized: agent.last_sync ? formatTime(agent.last_sync) : noSync,
    Errors: agent.errors === null ? "unknown" : `${agent.errors.toLocaleString()} since the start`,
    "Last error": agent.last_error_at && `${formatTime(agent.last_error_at)}, ${agent.last_error}`,
  };
  return <dl>{Object.entries(facts).map(([term, text]) => text && [<dt>{term}</dt>, <dd>{text}</dd>])}</dl>;
}

function Checks({ agent }: { agent: AgentAnswer }) {
  return (
    <>
      <p>
        Checks: <StateCounts counts={agent.statuses} />
      </p>
      <ul class="state-items" aria-label="Checks of the agent">
        {agent.checks.map(({ name, status, reason }) => (
          <li key={name}>
            <div>
              <a href={link("/checks", { check: name })}>
                <Name value={name} />
              </a>
              {reason && <p class="quiet">{withCode(reason)}</p>}
            </div>
            <StateLabel state={status} />
          </li>
        ))}
      </ul>
    </>
  );
}
