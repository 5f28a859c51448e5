import { usePresent } from "../../api/query";
import { EmptyState } from "../../components/empty-state";
import { Placeholder } from "../../components/placeholder";
import { QueryContent } from "../../components/query-content";
import { SelectionPanel } from "../../components/selection-panel";
import { LocationMap } from "../../locations/location-map";
import { link, parameter, setParameters } from "../../state/location";
import { AddHosts } from "./add-hosts";
import { EnrolledHosts } from "./enrolled-hosts";
import { Groups, Links } from "./groups";
import { Instances } from "./instances";
import "./network.css";
import { NodeList } from "./node-list";
import { NodePanel } from "./node-panel";
import { OtherHostPanel, OtherHosts, useOtherHosts } from "./other-hosts";
import { nodesRevision } from "./remove-node";
import type { Fleet } from "./types";

const LEVELS = [
  ["", "Regions"],
  ["zone", "Zones"],
] as const;

/** Regions or zones, their hosts, and the instances of Spanhouse. The parameters `node` and `host` open the side panel. */
export function NetworkPage() {
  const level = parameter("level");
  const query = usePresent<Fleet>("/api/v1/fleet", { level: level || "region" }, nodesRevision.value);
  const otherHosts = useOtherHosts();
  return (
    <div class="monitors network">
      <div>
        <QueryContent query={query} placeholder={<Placeholder width={336} height={264} />}>
          {({ groups, links }) =>
            groups.length > 0 && (
              <>
                <div class="choice" role="group" aria-label="Level">
                  {LEVELS.map(([name, title]) => (
                    <button
                      key={name}
                      type="button"
                      aria-pressed={name === level}
                      onClick={() => setParameters({ level: name, place: "" })}
                    >
                      {title}
                    </button>
                  ))}
                </div>
                <Groups groups={groups} />
                {links.length > 0 && <Links links={links} />}
              </>
            )
          }
        </QueryContent>
        <LocationMap />
        <NodeList fallback={query.data?.groups.length || otherHosts.data?.length || otherHosts.isLoading ? null : <NoNodes />} />
        <OtherHosts query={otherHosts} />
        <EnrolledHosts />
        <Instances />
        <AddHosts />
      </div>
      {parameter("node") && (
        <SelectionPanel name="node">
          <NodePanel id={parameter("node")} />
        </SelectionPanel>
      )}
      {parameter("host") && !parameter("node") && (
        <SelectionPanel name="host">
          <OtherHostPanel key={parameter("host")} id={parameter("host")} />
        </SelectionPanel>
      )}
    </div>
  );
}

function NoNodes() {
  return (
    <EmptyState icon="network" title="No hosts yet">
      An agent reports the CPU, memory, disks and network of its machine, and runs <a href={link("/checks")}>checks</a>{" "}
      from there. <em>Add hosts</em> shows the command that starts one.
      With <code>--region</code> and <code>--zone</code>, hosts appear in groups.
    </EmptyState>
  );
}
