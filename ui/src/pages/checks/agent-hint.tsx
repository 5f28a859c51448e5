import { usePresent } from "../../api/query";
import { Name } from "../../components/name";
import { AgentCommand } from "../network/agent-command";
import type { Nodes } from "../network/types";

/** How to start an agent, if none is running in a location, or else anywhere. */
export function AgentHint({ location = "" }: { location?: string }) {
  const statuses = usePresent<Nodes>("/api/v1/nodes", { location, limit: 1 }).data?.statuses;
  if (!statuses || statuses.healthy + statuses.degraded + statuses.unhealthy > 0) return null;
  return (
    <div class="card agent-hint">
      <p>
        <strong>No agent is running{location && [" in ", <Name value={location} />]}.</strong>{" "}
        {(location || "local") === "local" ? (
          <>
            <code>spanhouse up</code> starts its own within seconds. Otherwise, start one:
          </>
        ) : (
          "Start one there:"
        )}
      </p>
      <AgentCommand location={location} />
    </div>
  );
}
