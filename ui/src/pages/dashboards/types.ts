/** The generated types of dashboards and their API, and types derived from them. */
import type { Column } from "../../api/schemas";
import type { Panel, PanelOf } from "../../api/types";

export type { Panel, PanelDraft, PanelOf } from "../../api/types";
export type {
  Dashboard,
  DashboardAnswer as StoredDashboard,
  DashboardList,
  DashboardSummary,
  GaugePanel,
  LatencyPanel,
  MetricPanel,
  SavedViews,
  ServiceMapPanel,
  TextPanel,
  Threshold,
  Variable,
} from "../../api/schemas";

export const COLUMNS = 12;
export const MAX_HEIGHT = 24;

export type PanelSize = Pick<Panel, "width" | "height">;
export type QueryPanel = PanelOf<"promql" | "gauge" | "geomap" | "table">;
export type SpanPanel = PanelOf<"latency" | "heatmap" | "analyze">;

/** Only the queries of tables have a unit. */
export type Query = Pick<Column, "expr" | "legend"> & Partial<Column>;
