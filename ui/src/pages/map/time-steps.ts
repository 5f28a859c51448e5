/** The range is divided into `STEPS` steps for which the map can be shown. The last one stands for the whole range. */

export const STEPS = 60;

/** Return the length of a step, which is at least one minute and a multiple of it. */
export function stepSeconds(range: number): number {
  return Math.max(1, Math.round(range / STEPS / 60)) * 60;
}

/** Return the end of a step. `end` is that of the range in nanoseconds, `range` its length in seconds. */
export function stepToInstant(step: number, end: bigint, range: number): bigint {
  return end - (BigInt(Math.round(range)) * 1_000_000_000n * BigInt(STEPS - step)) / BigInt(STEPS);
}

/** Return the step that ends closest to an instant, except for the last one. */
export function instantToStep(instant: bigint, end: bigint, range: number): number {
  const before = Number(end - instant) / 1e9 / range;
  return Math.min(STEPS - 1, Math.max(1, Math.round(STEPS * (1 - before))));
}
