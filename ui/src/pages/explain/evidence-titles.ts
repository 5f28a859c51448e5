import type { Evidence } from "../../api/schemas";

export const EVIDENCE_TITLES: Readonly<Record<Evidence["type"], string>> = {
  self: "Own time",
  gap: "Time between services",
  peer: "Time in a peer",
  calls: "Repeated calls",
  errors: "Errors",
  path: "Changed path",
  usage: "CPU or memory",
  logs: "Changed logs",
  status: "Rejected requests",
  timeout: "Shorter timeout",
  pool: "Wait for connections",
  workers: "Occupied workers",
  loop: "Blocked event loop",
  overlap: "Fewer parallel calls",
  clients: "Other work of the peer",
  load: "Uneven load",
  restarts: "Restarts",
  metric: "Changed metric",
  attribute: "Changed attribute",
  duration: "Duration",
};
