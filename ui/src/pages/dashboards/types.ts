/** The format of dashboards, as in spanhouse_query/dashboards/model.py, and the responses of their API. */

export const COLUMNS = 12;
export const MAX_HEIGHT = 24;

export interface PanelSize {
  width: number;
  height: number;
}

interface BasePanel<Type extends string> extends PanelSize {
  type: Type;
  id: string;
  title: string;
  description: string;
}

export interface Query {
  expr: string;
  legend: string;
  /** Only in tables. */
  unit?: string;
}

export interface QueryPanel<Type extends string = "promql" | "gauge" | "table"> extends BasePanel<Type> {
  queries: Query[];
  /** Whether to query the metrics of Spanhouse itself. */
  own_metrics?: boolean;
  unit: string;
}

export interface Threshold {
  value: number | null;
  level: "ok" | "warning" | "critical";
}

export interface GaugePanel extends QueryPanel<"gauge"> {
  display: "gauge" | "value";
  reduce: "last" | "mean" | "min" | "max" | "sum";
  min: number;
  max: number | null;
  thresholds: Threshold[];
}

export interface MetricPanel extends BasePanel<"metric"> {
  metric: string;
  metric_type: string;
  metric_unit: string;
  monotonic: string;
  aggregation: string;
  group_by: string;
  q: string;
  limit: number;
}

export interface SpanPanel<Type extends string = "latency" | "heatmap"> extends BasePanel<Type> {
  service: string;
  operation: string;
  q: string;
  spans: "entry" | "all";
}

export interface LatencyPanel extends SpanPanel<"latency"> {
  measure: "requests" | "errors" | "error_rate" | "latency";
  percentiles: number[];
  group_by: string;
  limit: number;
}

export interface ServiceMapPanel extends BasePanel<"service_map"> {
  service: string;
  depth: number;
  group_by: string;
  q: string;
}

export interface TextPanel extends BasePanel<"text"> {
  text: string;
}

export type Panel =
  | QueryPanel<"promql">
  | GaugePanel
  | QueryPanel<"table">
  | MetricPanel
  | LatencyPanel
  | SpanPanel<"heatmap">
  | ServiceMapPanel
  | BasePanel<"topology">
  | BasePanel<"alerts">
  | TextPanel;

export type PanelOf<Type extends Panel["type"]> = Extract<Panel, { type: Type }>;

/** A panel without the fields for which the service has defaults. */
export type PanelDraft = { [Type in Panel["type"]]: Partial<PanelOf<Type>> & { type: Type } }[Panel["type"]];

export interface Variable {
  name: string;
  title: string;
  label: string;
  selector: string;
  pattern?: string;
  values: string[];
  default: string;
  include_all: boolean;
  multi: boolean;
}

export interface Dashboard {
  name: string;
  description: string;
  refresh_seconds: number;
  variables: Variable[];
  panels: Panel[];
}

export interface StoredDashboard {
  id: string;
  shipped: boolean;
  revision: number;
  can_write: boolean;
  dashboard: Dashboard;
}

export interface DashboardSummary {
  id: string;
  shipped: boolean;
  name: string;
  description: string;
  panels: number;
}

export interface DashboardList {
  dashboards: DashboardSummary[];
  can_write: boolean;
}

export interface SavedViews {
  views: { id: string; name: string; url: string }[];
}
