/** The forecasts for the disks and the memory of a host, in words. */
import type { ForecastAnswer } from "../../api/schemas";
import { plural } from "../../format";
import { link } from "../../state/location";

const HOUR_NS = 3600e9;

/** From this time, a forecast is a warning, as in the built-in rules. */
export const WARNING_DAYS = 7;

export const isSoon = ({ remaining_ns }: ForecastAnswer): boolean => remaining_ns < WARNING_DAYS * 24 * HOUR_NS;

/** Return a text such as "Disk /var full in 6 days". */
export function describeForecast({ resource, mountpoint, remaining_ns }: ForecastAnswer): string {
  const hours = Math.round(remaining_ns / HOUR_NS);
  const time = hours >= 48 ? plural(Math.round(hours / 24), "day") : hours ? plural(hours, "hour") : "less than an hour";
  return `${resource === "memory" ? "Memory" : `Disk ${mountpoint}`} full in ${time}`;
}

/** Return the address of a chart with the two weeks from which a forecast follows. */
export function historyLink(agentId: string, { resource, mountpoint }: ForecastAnswer): string {
  const agent = `resource."service.instance.id" = ${JSON.stringify(agentId)}`;
  const series =
    resource === "memory"
      ? { name: "system.memory.utilization", q: agent }
      : { name: "system.filesystem.utilization", q: `${agent} and point."mountpoint" = ${JSON.stringify(mountpoint)}` };
  return link("/metric", { ...series, group_by: "resource.host.name", range: "14d", from: "", to: "" });
}
