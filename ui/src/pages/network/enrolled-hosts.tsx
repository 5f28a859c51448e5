import { useState } from "preact/hooks";

import { usePresent } from "../../api/query";
import type { EnrolledHostsAnswer } from "../../api/schemas";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { RemoveHost, nodesRevision } from "./remove-node";

/** All hosts that have a token, also those without a report. They load when the list is opened. */
export function EnrolledHosts() {
  const [isOpen, setOpen] = useState(false);
  const query = usePresent<EnrolledHostsAnswer>(isOpen ? "/api/v1/enrolled-hosts" : "", {}, nodesRevision.value);
  return (
    <details class="card enrolled-hosts" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Enrolled hosts</summary>
      {isOpen && (
        <QueryContent query={query}>
          {({ hosts }) => (
            <ul class="state-items">
              {hosts.length === 0 && <li class="quiet">No host has its own token.</li>}
              {hosts.map(({ id, name, location }) => (
                <li key={id}>
                  <div>
                    <Name value={name} /> in <Name value={location} />
                  </div>
                  <RemoveHost id={id} name={name} />
                </li>
              ))}
            </ul>
          )}
        </QueryContent>
      )}
    </details>
  );
}
