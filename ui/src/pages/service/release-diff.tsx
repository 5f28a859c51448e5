import { useQuery } from "../../api/query";
import type { Release, StoredDiff } from "../../api/schemas";
import { Card } from "../../components/card";
import { QueryContent } from "../../components/query-content";
import { StepChanges } from "../../components/step-changes";
import { parameter } from "../../state/location";
import { range } from "../../state/range";
import { versionName } from "./versions";

const DAY_NS = 86_400_000_000_000n;

/** The steps that the release in the URL has changed, or else the latest one. `releases`: the earliest first. */
export function ReleaseDiff({ releases }: { releases: readonly Release[] }) {
  const release = releases.find(({ t }) => t === parameter("release")) ?? releases.at(-1);
  return release ? <Diff key={release.t} {...release} /> : null;
}

function Diff({ service, environment, version, previous, t }: Release) {
  // A release can be at the very start of the time range, so the previous version is read from the day before it.
  const baseline = { baseline_version: previous, baseline_from: String(BigInt(t) - DAY_NS) };
  const parameters = { ...range.value, service, version, ...baseline, ...(environment && { environment }) };
  const query = useQuery<StoredDiff>("/api/v1/diff", parameters, { minPauseMs: 60_000 });
  return (
    <Card title={`What ${versionName(version)} has changed since ${versionName(previous)}`}>
      <QueryContent query={query}>
        {({ summary, changes, meta }) => (
          <>
            <p>
              {summary} {meta.truncated && `These are the first ${changes.length} differences.`}
            </p>
            <StepChanges changes={changes} />
          </>
        )}
      </QueryContent>
    </Card>
  );
}
