import { alertSummary } from "../api/alert-summary";
import { link } from "../state/location";

/** Says why this member of a failover group cannot change checks, rules, SLOs and receivers now. */
export function ReadOnlyNotice() {
  const reason = alertSummary.value?.read_only_because;
  if (!reason) return null;
  return (
    <p class="notice caution">
      Changes cannot be saved here: {reason}. <a href={link("/network")}>Show the instances</a>
    </p>
  );
}
