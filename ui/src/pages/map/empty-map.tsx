import type { Meta } from "../../api/types";
import { LatestData } from "../../components/latest-data";
import { link, parameter, setParameters } from "../../state/location";
import { FILTER_PARAMETERS } from "./map-filters";

/** Explains why the map is empty, and what to do. */
export function EmptyMap({ meta }: { meta: Meta }) {
  if (meta.freshness === null) {
    return (
      <p class="notice">
        No data has arrived yet. <a href={link("/")}>How to send the first spans</a>
      </p>
    );
  }
  if (FILTER_PARAMETERS.some(parameter)) {
    return (
      <p class="notice">
        No calls match the filters.{" "}
        <button
          type="button"
          onClick={() => setParameters(Object.fromEntries(FILTER_PARAMETERS.map((name) => [name, ""])))}
        >
          Show all calls
        </button>
      </p>
    );
  }
  return (
    <p class="notice">
      No calls in this time range. <LatestData freshness={meta.freshness} />
    </p>
  );
}
