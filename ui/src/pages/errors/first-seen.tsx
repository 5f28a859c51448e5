import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { ErrorGroup, FirstErrorsAnswer } from "../../api/schemas";
import { formatTime } from "../../format";

/** The first occurrence of each error by its id; undefined while it loads. */
export type FirstSeenById = ReadonlyMap<string, string> | undefined;

/** Load when errors first occurred in all stored data. New spans hardly change that, so it is loaded once. */
export function useFirstSeen(groups: readonly ErrorGroup[]): FirstSeenById {
  const ids = groups.map((group) => group.id).sort();
  const path = ids.length ? "/api/v1/errors/first" : "";
  const { data } = useQuery<FirstErrorsAnswer>(path, { ids }, { refetchOnUpdate: false });
  return useMemo(() => data && new Map(data.groups.map((group) => [group.id, group.first_seen])), [data]);
}

/** Return the first occurrence of an error in all stored data. Until that is known, return the first in the range. */
export function firstSeen({ id, first_seen }: ErrorGroup, firstSeenById: FirstSeenById): string {
  const earliest = firstSeenById?.get(id) ?? first_seen;
  return BigInt(earliest) < BigInt(first_seen) ? earliest : first_seen;
}

export function FirstSeenTime({ group, firstSeenById }: { group: ErrorGroup; firstSeenById: FirstSeenById }) {
  const time = formatTime(firstSeen(group, firstSeenById));
  return <>{firstSeenById?.has(group.id) ? time : `${time} or earlier`}</>;
}
