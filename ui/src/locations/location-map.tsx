/** The map of locations on the pages Hosts and Checks. Its drawing is loaded only if an agent has coordinates. */
import { usePresent } from "../api/query";
import type { CheckAnswer, SiteAnswer, SitesAnswer } from "../api/schemas";
import { lazy } from "../components/lazy";
import type { Marker } from "./projection";

const MAX_LOCATIONS = 1000;
/** The worst first. */
const RESULT_STATES = ["down", "unknown", "up"] as const;

const World = lazy(async () => (await import("./world")).World);

/** Shows the state of the hosts at each location, or with `checks` that of their results. */
export function LocationMap({ checks }: { checks?: readonly CheckAnswer[] }) {
  const { data } = usePresent<SitesAnswer>("/api/v1/locations", { limit: MAX_LOCATIONS });
  const sites = data?.locations ?? [];
  const markers = checks ? markResults(sites, checks) : sites.map(markHosts);
  if (markers.length === 0) return null;
  return <World markers={markers} unit={checks ? "Checks" : "Hosts"} isTruncated={data?.meta.truncated ?? false} />;
}

function markHosts(site: SiteAnswer): Marker {
  return { ...site, state: site.status, counts: site.statuses };
}

/** Return a marker for each location that runs some of the checks, worst first. */
function markResults(sites: readonly SiteAnswer[], checks: readonly CheckAnswer[]): Marker[] {
  const results = new Map(sites.map(({ location }) => [location, { down: 0, unknown: 0, up: 0 }]));
  for (const { location, state } of checks.flatMap((check) => (check.paused ? [] : check.locations))) {
    const counts = results.get(location);
    if (counts) counts[state] += 1;
  }
  const markers = sites.flatMap((site) => {
    const counts = results.get(site.location);
    const state = RESULT_STATES.find((state) => counts?.[state]);
    return counts && state ? [{ ...site, state, counts }] : [];
  });
  return markers.sort((first, second) => RESULT_STATES.indexOf(first.state) - RESULT_STATES.indexOf(second.state));
}
