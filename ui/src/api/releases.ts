/** Releases of services in the selected time range. */
import { useMemo } from "preact/hooks";

import type { Release } from "../components/chart-series";
import { displayName } from "../format";
import { range } from "../state/range";
import { useQuery } from "./query";
import type { ReleasesAnswer } from "./schemas";

interface Releases {
  /** Marks for charts. They name their service if several were requested. */
  releases: readonly Release[];
}

/** Return the version of a release with its environment, such as "cart 2.0 in staging". */
export function releaseName({ service, version, environment }: Record<"service" | "version" | "environment", string>, withService = true): string {
  return `${withService ? `${service} ` : ""}${version}${environment ? ` in ${environment}` : ""}`;
}

/** Load the releases of services. If that fails, charts have no marks. */
export function useReleases(services: readonly string[]): Releases {
  const path = services.length ? "/api/v1/releases" : "";
  const query = useQuery<ReleasesAnswer>(path, { ...range.value, services: [...new Set(services)].sort() });
  const { data, isLoading } = query;
  const isNamed = services.length > 1;
  const releases = useMemo(
    () =>
      (isLoading ? [] : (data?.releases ?? [])).map((release) => ({
        label: displayName(releaseName(release, isNamed)),
        time: Number(release.t) / 1e9,
      })),
    [data, isLoading, isNamed],
  );
  return { releases };
}
