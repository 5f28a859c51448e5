/** Labels that the list and the panel share. */
import { StateLabel } from "../../components/state";
import { formatDuration, plural, formatTime } from "../../format";
import type { Check, Result } from "./types";

const DAY_MS = 86_400_000;
/** The default of `expect.certificate`. */
const WARNING_DAYS = 14;

export const TYPE_NAMES: Readonly<Record<string, string>> = {
  http: "HTTP",
  tcp: "TCP",
  tls: "TLS",
  dns: "DNS",
  grpc: "gRPC health",
  ping: "Ping",
  kafka_producer: "Kafka producer",
  kafka_consumer: "Kafka consumer",
  heartbeat: "Heartbeat",
};

/** Format an uptime. It is rounded down, so that only a check without downtime has 100%. */
export function formatUptime(ratio: number | null): string {
  if (ratio === null) return "–";
  const percent = Math.floor(ratio * 10_000 + 1e-6) / 100;
  return `${percent % 100 ? percent.toFixed(2) : percent}%`;
}

export function isWaiting({ paused, locations }: Check): boolean {
  return !paused && locations.every(({ at }) => at === null);
}

/** The state of a check. `waiting`: the text before its first run. */
export function CheckState({ check, waiting }: { check: Check; waiting: string }) {
  return isWaiting(check) && check.since === null ? <StateLabel state="unknown" text={waiting} /> : <StateLabel state={check.state} />;
}

/** Return why a result is not up, or "". */
export function describeProblem({ at, faulty, error, message, phase }: Result): string {
  if (at === null) return message ?? "no recent result";
  const cause = [message ?? error, phase && `(phase: ${phase})`].filter(Boolean).join(" ");
  return faulty ? `ignored, because all checks of this location fail: ${cause}` : cause;
}

export function describeResult(result: Result): string {
  return `${result.location}: ${result.state}, ${describeProblem(result) || formatDuration(result.duration_ns)}`;
}

/** The time until a certificate expires. */
export function Expiry({ at }: { at: string | null }) {
  if (at === null) return <span class="quiet">–</span>;
  const days = Math.floor((Number(at) / 1e6 - Date.now()) / DAY_MS);
  const text = days < 0 ? "expired" : days < 1 ? "< 1 day" : days > 999 ? "> 2 years" : plural(days, "day");
  const title = `The certificate is valid until ${formatTime(at)}`;
  return days < WARNING_DAYS ? (
    <strong class="bad" title={title}>
      ! {text}
    </strong>
  ) : (
    <span title={title}>{text}</span>
  );
}
