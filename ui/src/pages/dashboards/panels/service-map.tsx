import { useMemo } from "preact/hooks";

import type { ServiceMap } from "../../../api/types";
import { link, navigate } from "../../../state/location";
import { range } from "../../../state/range";
import { MEASURES } from "../../map/edge-measures";
import { layoutGraph } from "../../map/graph";
import { MapDrawing } from "../../map/map-drawing";
import "../../map/map.css";
import { selectOverview } from "../../map/overview";
import type { ServiceMapPanel } from "../types";
import { type Values, expandText } from "../variables";
import type { PanelKind, ViewProps } from "./kind";
import { NoData } from "./no-data";
import { nameParameters } from "./span-selection";

/** About the size of a panel of the full width. */
const FRAME = { width: 1100, height: 400 };
const PADDING = 16;
/** A drawing that would have to be smaller to fit scrolls instead. */
const MIN_SCALE = 0.55;
const ERRORS = MEASURES.find(({ name }) => name === "errors")!;

export const serviceMapKind: PanelKind<ServiceMapPanel, ServiceMap> = {
  defaultTitle: ({ service }) => (service ? `Dependencies of ${service}` : "Service map"),
  load: (panel, values, fetch) => fetch("/api/v1/service-map", { ...range.value, ...mapParameters(panel, values) }),
  View: MapView,
  toRows: ({ edges }) => [
    ["client", "server", "calls", "errors", "p95_ns"],
    ...edges.map((edge) => [
      edge.client,
      edge.server,
      edge.calls,
      edge.errors,
      edge.client_ns.p95 ?? edge.server_ns.p95,
    ]),
  ],
  link: (panel, values) => link("/map", mapParameters(panel, values)),
};

function mapParameters(panel: ServiceMapPanel, values: Values) {
  const { service, q } = nameParameters({ service: panel.service }, panel.q, values);
  const depth = service && String(panel.depth);
  return { service, depth, group_by: expandText(panel.group_by, values, ""), q };
}

/** The map with the error rates of its calls. A click opens a node or edge on the map page. */
function MapView({ panel, data, values }: ViewProps<ServiceMapPanel, ServiceMap>) {
  const graph = useMemo(() => selectOverview(data, FRAME), [data]);
  const layout = useMemo(() => layoutGraph(graph), [graph]);
  if (graph.nodes.length === 0) return <NoData>No calls in this time range.</NoData>;
  const [width, height] = [layout.width + 2 * PADDING, layout.height + 2 * PADDING];
  const openMap = ({ target }: Event) => {
    const chosen = (target as Element).closest<SVGElement>("[data-id]")?.dataset["id"];
    if (chosen) navigate(link("/map", { ...mapParameters(panel, values), chosen }));
  };
  return (
    <>
      <div class="panel-scroll" role="group" aria-label="Service map" tabIndex={0}>
        <svg
          class={ERRORS.tone}
          viewBox={`${-PADDING} ${-PADDING} ${width} ${height}`}
          style={{ minWidth: `${width * MIN_SCALE}px`, minHeight: `${height * MIN_SCALE}px`, maxWidth: `${width}px` }}
          onClick={openMap}
        >
          <MapDrawing {...{ graph, layout }} measure={ERRORS} limits={ERRORS.limits ?? []} selectedId="" detail="all" />
        </svg>
      </div>
      {graph.nodes.length < data.nodes.length && (
        <small class="quiet">
          {graph.nodes.length} of {data.nodes.length} nodes, those with failing and frequent calls first
        </small>
      )}
    </>
  );
}
