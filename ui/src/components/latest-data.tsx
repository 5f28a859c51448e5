import { formatTime } from "../format";
import { linkHere } from "../state/location";
import { rangeParametersAround } from "../state/range";

/** For an empty time range: when the latest data arrived, and a link to a range that includes that time. */
export function LatestData({ freshness }: { freshness: string }) {
  const { title, parameters } = rangeParametersAround(Number(freshness) / 1e9);
  return (
    <>
      The latest data arrived at {formatTime(freshness)}. <a href={linkHere({ ...parameters, at: "" })}>Show {title}</a>
    </>
  );
}
