import { useQuery } from "../../api/query";
import type { NodesAnswer } from "../../api/schemas";
import { Name } from "../../components/name";
import { link } from "../../state/location";
import { isLive } from "../../state/range";
import { WARNING_DAYS, describeForecast } from "../network/forecast";
import { RARELY } from "./pace";

const MAX_HOSTS = 3;

/** The hosts whose disk or memory is full first. */
export function FillingHosts() {
  const { data } = useQuery<NodesAnswer>(isLive.value ? "/api/v1/nodes" : "", { full_within: `${WARNING_DAYS}d`, limit: MAX_HOSTS }, RARELY);
  if (!isLive.value || !data?.nodes.length) return null;
  return (
    <section class="notice caution" aria-label="Forecasts">
      {data.nodes.map(({ id, name, forecasts }) => (
        <div key={id}>
          <a href={link("/network", { node: id })}>
            <Name value={name} />
          </a>
          : {forecasts[0] && describeForecast(forecasts[0])}
        </div>
      ))}
      {data.meta.truncated && <a href={link("/network", { search: "full in" })}>{data.meta.total} hosts will be full within a week</a>}
    </section>
  );
}
