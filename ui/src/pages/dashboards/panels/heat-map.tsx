import type { HeatmapAnswer } from "../../../api/schemas";
import { pointTimes } from "../../../components/time-series";
import { link } from "../../../state/location";
import { range } from "../../../state/range";
import { HeatMapView } from "../../traces/heat-map-view";
import type { PanelOf } from "../types";
import type { PanelKind } from "./kind";
import { NoData } from "./no-data";
import { selectionFilter, spanParameters, withSubject } from "./span-selection";

export const heatMapKind: PanelKind<PanelOf<"heatmap">, HeatmapAnswer> = {
  defaultTitle: (panel) => withSubject("Latency distribution", panel),
  load: (panel, values, fetch) =>
    fetch("/api/v1/latency/heatmap", {
      ...range.value,
      ...spanParameters(panel, values),
      scale: 1,
      exemplars: "false",
    }),
  View: ({ panel, data, values }) =>
    data.rows.length ? <HeatMapView map={data} filter={selectionFilter(panel, values)} /> : <NoData />,
  toRows: ({ rows, columns }) => [
    ["time", ...rows.map((row) => `up to ${Math.round(row.up_to_ns)} ns`)],
    ...pointTimes(columns).map((time, index) => [new Date(time * 1000).toISOString(), ...columns[index]!.counts]),
  ],
  link: (panel, values) => link("/traces", { q: selectionFilter(panel, values) }),
};
