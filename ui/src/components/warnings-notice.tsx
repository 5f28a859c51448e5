import type { Meta } from "../api/types";

/** Says if data of a response has expired, or only coarser rollups remain. */
export function WarningsNotice({ answer }: { answer: unknown }) {
  const warnings = (answer as { meta?: Partial<Meta> } | null | undefined)?.meta?.warnings;
  return warnings?.length ? <p class="notice">{warnings.join(" ")}</p> : null;
}
