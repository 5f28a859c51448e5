/** The host that the labels of a series or of a built-in alert stand for. */
import { link } from "../../state/location";
import type { Alert, Labels } from "../alerts/types";
import type { Values } from "../dashboards/variables";

export const HOST_RULES = "builtin;hosts";
/** What is no name for a host: nothing, a number, a UUID or the id of a container. */
const ID_PATTERN = /^([0-9]*|[0-9a-f-]{12,})$/;

export const hasAgent = ({ job }: Labels): boolean => job === "spanhouse-agent";

/** Identify a host without an agent. A series may lack the instance, for which its alerts have the host name. */
export const hostId = ({ job = "", instance, host_name = "" }: Labels): string => `${job}/${instance || host_name}`;

/** A string, a list of labels, or a selector of a host's metric with its matchers. */
const TOKEN = /"(?:\\.|[^"\\])*"|\b(?:by|without|on|ignoring)\s*\([^)]*\)|\b((?:system|node)_\w+)(?:\{([^}]*)\})?/g;

/** Restrict the selectors in the query of a built-in rule to the variables of `hostVariables`. */
export function restrictToHost(query: string): string {
  return query.replace(TOKEN, (token, metric: string | undefined, matchers: string | undefined) =>
    metric ? `${metric}{job=~"$job", instance=~"$instance"${matchers ? `, ${matchers}` : ""}}` : token,
  );
}

/** Return the jobs and instances that a `hostId` can stand for. Both can contain a slash. */
export function hostVariables(id: string): Values {
  const slashes = [...id.matchAll(/\//g)].map(({ index }) => index);
  return new Map([
    ["job", slashes.map((index) => id.slice(0, index))],
    // Only the single host of a job can lack an instance.
    ["instance", [...slashes.map((index) => id.slice(index + 1)), ""]],
  ]);
}

/** Return the name of a host. One that has only an id is named after the service that sends its metrics, as in alerts. */
export function hostName({ job = "", instance = "", host_name }: Labels): string {
  const name = host_name || instance;
  return job && ID_PATTERN.test(name) ? `Host of ${job}` : name || "Unnamed host";
}

/** Return the address of an alert's host, if it is about one. */
export function hostLink({ group, name, labels }: Alert): string | undefined {
  if (group !== HOST_RULES || !name.startsWith("Host")) return undefined;
  return link("/network", hasAgent(labels) ? { node: labels["instance"] ?? "" } : { host: hostId(labels) });
}
