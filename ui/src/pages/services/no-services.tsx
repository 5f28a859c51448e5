import { LatestData } from "../../components/latest-data";
import { GettingStarted } from "./getting-started";

/** Shown if the range has no data: instructions if nothing was ever received, else when the latest data arrived. */
export function NoServices({ newest }: { newest: string | null }) {
  if (newest === null) return <GettingStarted />;
  return (
    <p class="notice">
      No service sent spans in this time range. <LatestData freshness={newest} />
    </p>
  );
}
