import { me } from "../../api/me";
import { useQuery } from "../../api/query";
import type { Status } from "../../api/types";
import { CopyButton } from "../../components/copy-button";
import { DEFAULT_TENANT, tenant } from "../../state/tenant";
import { quote } from "../network/agent-command";
import { findDestination } from "../start/snippets";

/** The commands with which a job reports to its heartbeat. */
export function ReportCommands({ name, isInGroup }: { name: string; isInGroup: boolean }) {
  const { data } = useQuery<Status>("/api/v1/status", {}, { refetchOnUpdate: false });
  if (!data) return null;
  const destination = findDestination(data.receiving, me.value?.tenant || tenant || DEFAULT_TENANT, location.hostname);
  const [curl, agent] = [["curl -fsS -m 10 --retry 5 -X POST"], ["spanhouse-agent job", quote(name), "--collector", quote(destination.http)]];
  if (destination.needsToken) {
    curl.push('-H "Authorization: Bearer $TOKEN"');
    agent.push("--key-file FILE");
  }
  if (destination.tenant !== DEFAULT_TENANT) {
    curl.push("-H", quote(`X-Scope-OrgID: ${destination.tenant}`));
    agent.push("--tenant", quote(destination.tenant));
  }
  return (
    <>
      <h3>Report a run</h3>
      <Command words={[...curl, quote(`${destination.http}/heartbeat/${encodeURIComponent(name)}`)]} />
      <p class="quiet">
        Add <code>/start</code>, <code>/fail</code> or the exit code to the URL, or let the agent report all of them:
      </p>
      <Command words={[...agent, "-- COMMAND"]} />
      {isInGroup && (
        <p class="notice caution">
          Report to each instance of the failover group, or the heartbeat is down after a failover. Repeat <code>curl</code> for
          each, or give the agent <code>--copy URL</code>.
        </p>
      )}
    </>
  );
}

function Command({ words }: { words: readonly string[] }) {
  return (
    <div class="agent-command">
      <pre>{words.join(" ")}</pre>
      <CopyButton text={words.join(" ")} />
    </div>
  );
}
