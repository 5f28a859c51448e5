import type { OutgoingCall } from "../../api/schemas";
import { operationPattern } from "../../filter/conditions";

type Named = Pick<OutgoingCall, "operation" | "kind">;

/** Return the targets of an operation. Calls have the names of their spans, so "GET /orders/(id)" has those of many. */
export function findTargets({ operation, kind }: Named, calls: readonly OutgoingCall[]): string[] {
  const pattern = operationPattern(operation);
  const names = pattern && new RegExp(pattern);
  const matches = calls.filter(
    (call) => call.kind === kind && (names ? names.test(call.operation) : call.operation === operation),
  );
  return [...new Set(matches.flatMap(({ targets }) => targets))];
}
