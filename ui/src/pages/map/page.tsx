import { useMemo } from "preact/hooks";

import { useQuery } from "../../api/query";
import type { ServiceMap } from "../../api/types";
import { AddToDashboard } from "../../components/add-to-dashboard";
import { lazy } from "../../components/lazy";
import { parameter } from "../../state/location";
import { FilteredContent } from "./filtered-content";
import { MapCanvas } from "./map-canvas";
import { ReducedMapNotice } from "./reduced-map-notice";
import { EdgeLegend } from "./edge-legend";
import "./map.css";
import { MapTables } from "./map-tables";
import { levelLimits } from "./edge-measures";
import { EmptyMap } from "./empty-map";
import { mapFilter, mapPanel, serviceMapRequest } from "./map-request";
import { MapExport } from "./map-export";
import { TimeSlider } from "./time-slider";
import { withoutIsolatedNodes } from "./graph";
import { selectOverview } from "./overview";
import { ViewSwitch, selectedMeasure } from "./view-switch";

const MapChanges = lazy(async () => (await import("./map-changes")).MapChanges);
const MapPanel = lazy(async () => (await import("./map-panel")).MapPanel);
const Regions = lazy(async () => (await import("./regions")).Regions);

/** The service map as a drawing, as tables, compared with an earlier time, or by region. */
export function MapPage() {
  return (
    <>
      <ViewSwitch />
      <MapView />
    </>
  );
}

function MapView() {
  const view = parameter("as");
  if (view === "changes") return <MapChanges />;
  return view === "regions" ? <Regions /> : <CurrentMap />;
}

function CurrentMap() {
  const query = useQuery<ServiceMap>(...serviceMapRequest());
  const { data } = query;
  const serviceNames = useMemo(() => data?.nodes.map((node) => node.name).sort() ?? [], [data]);
  return (
    <FilteredContent query={query} serviceNames={serviceNames}>
      {(map) => (
        <>
          <TimeSlider />
          <MapContent data={map} />
        </>
      )}
    </FilteredContent>
  );
}

function MapContent({ data }: { data: ServiceMap }) {
  const hasMinimumCalls = Number(parameter("min_calls")) > 0;
  const map = useMemo(() => (hasMinimumCalls ? withoutIsolatedNodes(data) : data), [data, hasMinimumCalls]);
  const selectedId = parameter("chosen");
  const showsAll = parameter("all") !== "" || parameter("as") === "table";
  const graph = useMemo(() => (showsAll ? map : selectOverview(map, estimateFrame())), [map, showsAll]);
  const measure = selectedMeasure();
  const limits = useMemo(() => {
    const values = graph.edges.map(measure.value).filter((value) => value !== null);
    return measure.limits ?? levelLimits(values);
  }, [graph, measure]);
  // Keep the viewport when only the time changes, and reset it for a different part of the map.
  const canvasKey = JSON.stringify([mapFilter(), showsAll]);
  if (!map.nodes.length) return <EmptyMap meta={map.meta} />;
  return (
    <div class={selectedId ? "map with-panel" : "map"}>
      {parameter("as") === "table" ? (
        <MapTables {...graph} />
      ) : (
        <div>
          <ReducedMapNotice map={map} graph={graph} />
          <MapCanvas
            key={canvasKey}
            graph={graph}
            measure={measure}
            limits={limits}
            selectedId={selectedId}
            showsAll={showsAll}
          />
          <div class="map-footer">
            <EdgeLegend measure={measure} limits={limits} />
            <MapExport />
            <AddToDashboard name="Service map" panel={mapPanel()} />
          </div>
        </div>
      )}
      {selectedId && <MapPanel selectedId={selectedId} map={map} />}
    </div>
  );
}

/** Return about the size of the drawing without a side panel, so that selecting a node does not change the map. */
const estimateFrame = () => ({ width: window.innerWidth - 300, height: Math.max(300, window.innerHeight - 350) });
