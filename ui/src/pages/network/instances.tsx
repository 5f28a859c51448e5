import { isAllowed } from "../../api/me";
import { usePolling } from "../../api/polling";
import { Card } from "../../components/card";
import { Name } from "../../components/name";
import { StateLabel } from "../../components/state";
import { formatTime } from "../../format";
import { HandOver } from "./hand-over";
import type { Member, Primary } from "./types";

/** The members in failover order, and which of them is the primary. */
export function Instances() {
  const group = usePolling<Primary>("/api/v1/primary");
  if (!group) return null;
  return (
    <Card title="Instances" class="instances">
      <Verdict {...group} />
      <ul class="state-items">
        {group.members.map((member) => (
          <li key={member.name}>
            <div>
              <strong>
                <Name value={member.name} />
              </strong>{" "}
              {member.reachable && <span class="badge">{member.role}</span>}{" "}
              {member.name === group.member && <span class="badge">this instance</span>}
              <p class="quiet">{describeMember(member)}</p>
            </div>
            {group.primary && member.role === "standby" && member.voting && isAllowed("hand_over") && <HandOver to={member.name} />}
            <StateLabel state={member.reachable ? "reachable" : "unreachable"} />
          </li>
        ))}
      </ul>
    </Card>
  );
}

function Verdict({ state, primary, since, majority, members, read_only_because }: Primary) {
  const start = since ? ` since ${formatTime(since)}` : "";
  if (state === "single")
    return (
      <p class="notice">
        This is the only instance, and it sends all notifications. For failover, set the option <code>members</code>.
      </p>
    );
  return primary ? (
    <p>
      <Name value={primary} /> has been the primary{start}. Only the primary sends notifications, and accepts changes of checks, rules,
      SLOs and receivers.{state === "primary" && read_only_because && <span class="warn"> It accepts none now: {read_only_because}.</span>}
    </p>
  ) : (
    <p class="notice problem" role="alert">
      There has been no primary{start}, so no instance sends notifications. A primary needs {majority} of{" "}
      {members.length} votes.
    </p>
  );
}

function describeMember({ url, reachable, voting, votes_for, last_seen, version, error }: Member): string {
  const vote = voting ? votes_for && `votes for ${votes_for}` : "does not vote yet";
  const status = reachable ? vote : last_seen && `last seen ${formatTime(last_seen)}`;
  return [url, status, version && `configuration ${version}`, error].filter(Boolean).join(" · ");
}
