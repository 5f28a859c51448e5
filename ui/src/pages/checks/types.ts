/** The generated types of `/api/v1/checks`. */
import type { CheckAnswer } from "../../api/schemas";

export type {
  CheckAnswer as Check,
  CheckDetails,
  ChecksAnswer as Checks,
  ChecksMeta,
  LocationAnswer as Result,
  LocationSeries,
} from "../../api/schemas";

export type State = CheckAnswer["state"];

/** The worst first. */
export const STATES = ["down", "partial", "unknown", "up", "paused"] as const satisfies State[];

/** The keys of a check, as in the checks file. */
export type Definition = Record<string, unknown> & { expect?: Record<string, unknown> };
