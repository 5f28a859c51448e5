/** Regions and zones, and the one to which the list of hosts is limited. */
import { displayName } from "../../format";
import { parameter } from "../../state/location";
import type { Place } from "./types";

export function placeName({ region, zone }: Place): string {
  return [region, zone].filter(Boolean).map(displayName).join(" / ") || "No region";
}

/** Return a place as the value of the parameter `place`. Unlike its name, it is never empty or ambiguous. */
export function placeKey({ region, zone }: Place): string {
  return [region, zone].map(encodeURIComponent).join("/");
}

/** Return whether a host is in the selected place. Regions include all their zones. */
export function isInSelectedPlace({ region, zone }: Place): boolean {
  return ["", placeKey({ region, zone: parameter("level") ? zone : "" })].includes(parameter("place"));
}
