import { useQuery } from "../../api/query";
import type { ServiceMap } from "../../api/types";
import { link, navigate } from "../../state/location";
import { MEASURES } from "../map/edge-measures";
import { layoutGraph, selectAround } from "../map/graph";
import { MapDrawing } from "../map/map-drawing";
import "../map/map.css";
import type { Incident } from "./types";

const MARGIN_NS = 600_000_000_000n;
const MAX_NODES = 12;
const PADDING = 16;
/** A drawing that would have to be smaller to fit scrolls instead. */
const MIN_SCALE = 0.7;
const ERRORS = MEASURES.find(({ name }) => name === "errors")!;

/** Return the names of the map nodes of an incident, its cause first. */
export const incidentNodes = ({ cause, services }: Incident) => [
  ...new Set([...(cause ? [cause.node] : []), ...services]),
];

const shortlyBefore = (instant: string) => String(BigInt(instant) - MARGIN_NS);

/** Return the URL parameters for the time of an incident. One that is open keeps the selected range. */
export const incidentRange = ({ started, ended }: Incident) =>
  ended ? { range: "", from: shortlyBefore(started), to: ended } : {};

/** The part of the service map that an incident affects, with the error rates of its calls. */
export function IncidentMap({ incident }: { incident: Incident }) {
  const { started, ended } = incident;
  const names = incidentNodes(incident);
  const { data } = useQuery<ServiceMap>(
    names.length ? "/api/v1/service-map" : "",
    { from: shortlyBefore(started), to: ended ?? undefined },
    { refetchOnUpdate: !ended },
  );
  const graph = data && selectAround(data, names, MAX_NODES);
  if (!graph?.nodes.length) return null;
  const layout = layoutGraph(graph);
  const [width, height] = [layout.width + 2 * PADDING, layout.height + 2 * PADDING];
  const openMap = ({ target }: Event) => {
    const chosen = (target as Element).closest<SVGElement>("[data-id]")?.dataset["id"];
    if (chosen) navigate(link("/map", { chosen, ...incidentRange(incident) }));
  };
  return (
    <div class="incident-map" role="group" aria-label="Affected part of the map" tabIndex={0}>
      <svg
        class={ERRORS.tone}
        viewBox={`${-PADDING} ${-PADDING} ${width} ${height}`}
        style={{ minWidth: `${width * MIN_SCALE}px`, maxWidth: `${width}px` }}
        onClick={openMap}
      >
        <MapDrawing {...{ graph, layout }} measure={ERRORS} limits={ERRORS.limits ?? []} selectedId="" detail="all" />
      </svg>
    </div>
  );
}
