import { useQuery } from "../../api/query";
import { releaseName } from "../../api/releases";
import type { VersionsAnswer } from "../../api/schemas";
import type { Operation } from "../../api/types";
import { Card } from "../../components/card";
import { Name } from "../../components/name";
import { formatTimeOrDate } from "../../format";
import { range, rangeSeconds } from "../../state/range";
import { describeRegression, findRegressions } from "./regression";
import type { TimeMarks } from "./time-marks";
import { MAX_SPAN_SECONDS, versionsPath } from "./versions";
import { viewLink } from "./views";

interface Props {
  service: string;
  operations: readonly Operation[];
  marks: TimeMarks;
}

/** How the service has become worse, and the releases that may be the reason. Empty without a regression. */
export function RegressionCard({ service, operations, marks: { ownReleases, dependencyReleases } }: Props) {
  const { failing, slower } = findRegressions(operations);
  const release = ownReleases?.at(-1);
  const comparesVersions = release && failing.length + slower.length > 0 && rangeSeconds.value <= MAX_SPAN_SECONDS;
  const { data } = useQuery<VersionsAnswer>(comparesVersions ? versionsPath(service) : "", { ...range.value, environment: release?.environment });
  const sentences = describeRegression(operations, release, data?.versions ?? []);
  if (!sentences.length) return null;
  return (
    <section aria-label="Regression">
      <Card tone={failing.length ? "bad" : "warning"} class="regression">
        <div>
          <p>
            <strong>
              <bdi>{sentences.join(" ")}</bdi>
            </strong>
          </p>
          {dependencyReleases.length > 0 && (
            <p>
              Releases of dependencies with a problem:{" "}
              {dependencyReleases.map((other, index) => (
                <>
                  {index > 0 && ", "}
                  <a href={viewLink(other.service, "releases")}>
                    <Name value={releaseName(other)} />
                  </a>{" "}
                  at {formatTimeOrDate(other.t)}
                </>
              ))}
              .
            </p>
          )}
        </div>
        {release && (
          <a class="button" href={viewLink(service, "releases")}>
            Compare versions
          </a>
        )}
      </Card>
    </section>
  );
}
