/** Finds the instances, zones or versions that are worse than the others (docs/reference/instances.md). */
import type { Analysis, AnalysisRow } from "../../../analyze/query";
import { formatDuration, formatPercent } from "../../../format";

const RANKS = [50, 75, 90, 95, 99];
export const MEASURES = ["count", "error_ratio", ...RANKS.map((rank) => `p${rank}(duration)`)];

const MIN_REQUESTS = 10;
const [SLOWER_FACTOR, MIN_DELAY_NS] = [1.5, 5e6];
const [FAILING_FACTOR, MIN_ERROR_RATIO] = [2, 0.005];
/** The number of standard deviations from which a single difference is more than chance. */
const STRICTNESS = 3;

export interface Group extends AnalysisRow {
  mark: { kind: "failing" | "slower"; reason: string } | undefined;
}

export const requests = (row: AnalysisRow) => row.values[0] ?? 0;
export const errorRatio = (row: AnalysisRow) => row.values[1] ?? 0;
export const percentile = (row: AnalysisRow, rank: number) => row.values[2 + RANKS.indexOf(rank)] ?? 0;
const errors = (row: AnalysisRow) => requests(row) * errorRatio(row);

/** Return the groups of an analysis of `MEASURES` with their marks, the worst first. */
export function markOutliers({ groups, total }: Pick<Analysis, "groups" | "total">): Group[] {
  const comparable = groups.filter(({ n }) => n >= MIN_REQUESTS);
  const ascending = (rank: number) => comparable.map((row) => percentile(row, rank)).sort((a, b) => a - b);
  const latencies = new Map(RANKS.map((rank) => [rank, ascending(rank)]));
  // Among hundreds of groups, some differ by three standard deviations by chance.
  const strictness = Math.sqrt(STRICTNESS ** 2 + 2 * Math.log(groups.length));

  function findMark(row: AnalysisRow): Group["mark"] {
    if (row.n < MIN_REQUESTS || comparable.length < 2) return undefined;
    const chance = strictness * Math.sqrt(1 / row.n + 1 / (total.n - row.n));
    const isClearlyMore = (share: number, otherShare: number) => effectSize(share, otherShare) > chance;

    const ratio = errorRatio(row);
    const otherRatio = Math.max(0, Math.round(errors(total) - errors(row))) / (requests(total) - requests(row));
    if (ratio >= Math.max(MIN_ERROR_RATIO, FAILING_FACTOR * otherRatio) && isClearlyMore(ratio, otherRatio)) {
      return { kind: "failing", reason: `${formatPercent(ratio)} fail, and ${formatPercent(otherRatio)} elsewhere` };
    }

    const actual = (rank: number) => percentile(row, rank);
    const usual = (rank: number) => medianWithout(latencies.get(rank)!, actual(rank));
    const isHigh = (rank: number) => actual(rank) >= Math.max(SLOWER_FACTOR * usual(rank), usual(rank) + MIN_DELAY_NS);
    // If its p75 exceeds the usual p99, then 25% of its requests take a time that 1% take elsewhere.
    const hasMoreSlowRequests = (rank: number) =>
      RANKS.some((other) => isClearlyMore(1 - rank / 100, 1 - other / 100) && actual(rank) > usual(other));
    const rank = [50, 95].find(isHigh);
    if (!rank || !RANKS.some(hasMoreSlowRequests)) return undefined;
    const reason = `p${rank} is ${formatDuration(actual(rank))}, and ${formatDuration(usual(rank))} elsewhere`;
    return { kind: "slower", reason };
  }

  const severity = ({ mark }: Group) => [undefined, "slower", "failing"].indexOf(mark?.kind);
  const marked = groups.map((row) => ({ ...row, mark: findMark(row) }));
  return marked.sort((a, b) => severity(b) - severity(a) || percentile(b, 95) - percentile(a, 95));
}

/** Return Cohen's h, a difference of two shares whose variance depends only on the sizes of the samples. */
function effectSize(share: number, otherShare: number): number {
  return 2 * (Math.asin(Math.sqrt(share)) - Math.asin(Math.sqrt(otherShare)));
}

/** Return the lower median of ascending values without one of them. */
function medianWithout(values: readonly number[], omitted: number): number {
  const middle = Math.floor(values.length / 2) - 1;
  return omitted > values[middle]! ? values[middle]! : values[middle + 1]!;
}
