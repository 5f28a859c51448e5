/** The fields of the editor that depend on the type of the panel. */
import { useEffect, useId } from "preact/hooks";

import { DEFAULT_MIN_PEOPLE } from "../../../analyze/query";
import type { QueryParameters } from "../../../api/client";
import { useQuery } from "../../../api/query";
import { servicesRequest } from "../../../api/requests";
import type { AttributesAnswer, MetricAttributesAnswer } from "../../../api/schemas";
import type { MetricSeries, Metrics, Operations, Services } from "../../../api/types";
import { attributeName } from "../../../filter/conditions";
import { FilterInput } from "../../../filter/input";
import { type FilterSchema, LOG_SCHEMA, METRIC_SCHEMA, SPAN_SCHEMA } from "../../../filter/schemas";
import { displayName } from "../../../format";
import { range } from "../../../state/range";
import type { LatencyPanel, MetricPanel, Panel, PanelOf, SpanPanel } from "../types";
import { NumberInput, Select, TextArea, TextInput } from "../../../components/inputs";
import { GaugeFields, QueryFields, ReduceSelect } from "./query-fields";

export interface FieldsProps<Type> {
  panel: Type;
  set: (keys: Partial<Omit<Type, "type">>) => void;
  /** The names of the variables of the dashboard. */
  variables: readonly string[];
}

const ONCE = { refetchOnUpdate: false };
const PERCENTILES = ["50", "90", "95", "99", "50,95,99"];
const NAME_OPTIONS = [
  ["span", "Of spans"],
  ["request", "Of requests, such as routes"],
] as const;
const SPAN_OPTIONS = [
  ["entry", "Requests"],
  ["all", "All spans"],
] as const;
const SIGNAL_OPTIONS = [
  ["spans", "Spans"],
  ["logs", "Logs"],
] as const;
const ORDER_OPTIONS = [
  ["desc", "Highest first"],
  ["asc", "Lowest first"],
] as const;

const toOptions = (names: readonly string[]) => [...new Set(names)].map((name) => [name, displayName(name)] as const);
const toSuggestions = (names: readonly string[]) => [...new Set(names)].map((name) => [name, ""] as const);

export function PanelFields({ panel, ...props }: Omit<FieldsProps<Panel>, "set"> & { set: (keys: object) => void }) {
  switch (panel.type) {
    case "promql":
      return <QueryFields panel={panel} {...props} />;
    case "gauge":
      return [<QueryFields panel={panel} {...props} />, <GaugeFields panel={panel} {...props} />];
    case "geomap":
    case "table":
      return [<QueryFields panel={panel} {...props} />, <ReduceSelect panel={panel} set={props.set} />];
    case "metric":
      return <MetricFields panel={panel} {...props} />;
    case "latency":
      return [<SpanFields panel={panel} {...props} />, <LatencyFields panel={panel} {...props} />];
    case "heatmap":
      return <SpanFields panel={panel} {...props} />;
    case "analyze":
      return <AnalyzeFields panel={panel} {...props} />;
    case "logs":
      return <FilterField panel={panel} {...props} schema={LOG_SCHEMA} />;
    case "service_map":
      return (
        <>
          <ServiceSelect value={panel.service} set={(service) => props.set({ service })} variables={props.variables} />
          {panel.service && (
            <NumberInput
              label="Depth"
              min={1}
              max={20}
              value={panel.depth}
              set={(depth) => props.set({ depth: depth ?? 1 })}
            />
          )}
          <FilterField panel={panel} {...props} schema={SPAN_SCHEMA} />
          <TextInput
            label="Group by"
            placeholder="Service"
            value={panel.group_by}
            set={(group_by) => props.set({ group_by })}
          />
        </>
      );
    case "text":
      return (
        <TextArea
          label="Text"
          rows={8}
          placeholder="Markdown: # heading, - list, **bold**, `code`, [link](https://…)"
          value={panel.text}
          set={(text) => props.set({ text })}
        />
      );
    default:
      return null;
  }
}

function SpanFields(props: FieldsProps<SpanPanel>) {
  const { panel, set, variables } = props;
  const hasOperations = panel.service && !panel.service.startsWith("$");
  const path = hasOperations ? `/api/v1/services/${encodeURIComponent(panel.service)}/operations` : "";
  const { data } = useQuery<Operations>(path, range.value, ONCE);
  return (
    <>
      <ServiceSelect value={panel.service} set={(service) => set({ service })} variables={variables} />
      <TextInput
        label="Operation"
        placeholder="All"
        value={panel.operation}
        set={(operation) => set({ operation })}
        suggestions={toSuggestions((path && data?.operations.map(({ operation }) => operation)) || [])}
      />
      <FilterField {...props} schema={SPAN_SCHEMA} />
      <Select label="Spans" value={panel.spans} set={(spans) => set({ spans })} options={SPAN_OPTIONS} />
    </>
  );
}

function LatencyFields({ panel, set }: FieldsProps<LatencyPanel>) {
  const { data } = useQuery<AttributesAnswer>("/api/v1/attributes", range.value, ONCE);
  const attributes = data?.attributes.map(({ scope, name }) => attributeName(scope, name));
  const groups = ["service", "operation", "service,operation", "kind", "status", ...(attributes?.sort() ?? [])];
  return (
    <>
      {panel.measure === "sum" && (
        <TextInput
          label="Attribute"
          placeholder="A numeric attribute"
          value={panel.sum}
          set={(sum) => set({ sum })}
          suggestions={toSuggestions(attributes ?? [])}
        />
      )}
      <GroupSelect value={panel.group_by} set={set} names={groups} />
      {(panel.by === "request" || panel.group_by.includes("operation")) && (
        <Select label="Names" value={panel.by} set={(by) => set({ by })} options={NAME_OPTIONS} />
      )}
      {panel.measure === "latency" && (
        <Select
          label="Percentiles"
          value={panel.percentiles.join(",")}
          set={(text) => set({ percentiles: text.split(",").map(Number) })}
          options={PERCENTILES.map((text) => [text, `p${text.replaceAll(",", ", p")}`])}
        />
      )}
      {panel.group_by && <LimitInput value={panel.limit} set={set} />}
    </>
  );
}

function AnalyzeFields(props: FieldsProps<PanelOf<"analyze">>) {
  const { panel, set, variables } = props;
  const setSignal = (signal: typeof panel.signal) =>
    set({ signal, q: "", operation: "", kind: "", spans: "all", checks: false, traces: "" });
  const setMeasures = (text: string) => {
    const measures = text.split("\n");
    set({ measures, sort: measures.includes(panel.sort) ? panel.sort : "" });
  };
  const setPerson = (person: string) => set({ person, min_people: person ? panel.min_people : DEFAULT_MIN_PEOPLE });
  const sortOptions = [["", "The first measure"] as const, ...toOptions(panel.measures.filter(Boolean))];
  return (
    <>
      <Select label="Signal" value={panel.signal} set={setSignal} options={SIGNAL_OPTIONS} />
      {panel.signal === "spans" ? (
        <SpanFields {...props} />
      ) : (
        <>
          <ServiceSelect value={panel.service} set={(service) => set({ service })} variables={variables} />
          <FilterField {...props} schema={LOG_SCHEMA} />
          <TextInput label="Of traces that match" placeholder="All" value={panel.traces} set={(traces) => set({ traces })} />
        </>
      )}
      <TextInput label="Group by" placeholder="service, root.tenant.id" value={panel.group_by} set={(group_by) => set({ group_by })} />
      <TextArea label="Measures, one per line" placeholder="p99(duration)" value={panel.measures.join("\n")} set={setMeasures} />
      <Select label="Sort by" value={panel.sort} set={(sort) => set({ sort })} options={sortOptions} />
      <Select label="Order" value={panel.order} set={(order) => set({ order })} options={ORDER_OPTIONS} />
      {panel.group_by && <LimitInput value={panel.limit} max={1000} set={set} />}
      <TextInput label="Person" placeholder="None, or such as user.id" value={panel.person} set={setPerson} />
      {panel.person && (
        <NumberInput label="Minimum of people" min={2} max={100} value={panel.min_people} set={(count) => set({ min_people: count ?? DEFAULT_MIN_PEOPLE })} />
      )}
      <label class="checkbox whole-row">
        <input type="checkbox" checked={panel.compare} onChange={() => set({ compare: !panel.compare })} /> Compare with the previous period
      </label>
    </>
  );
}

function MetricFields(props: FieldsProps<MetricPanel>) {
  const { panel, set } = props;
  const metrics = useQuery<Metrics>("/api/v1/metrics", { ...range.value, limit: 1000 }, ONCE).data?.metrics;
  const metric = metrics?.find(({ name }) => name === panel.metric);
  const identity = { ...range.value, metric: panel.metric };
  const { data } = useQuery<MetricAttributesAnswer>(
    metric ? "/api/v1/metrics/attributes" : "",
    identity,
    ONCE,
  );
  const variant = { type: panel.metric_type, unit: panel.metric_unit, monotonic: panel.monotonic, max_points: 2 };
  const sample = useQuery<MetricSeries>(metric ? "/api/v1/metrics/query_range" : "", { ...identity, ...variant }, ONCE);
  const aggregations = sample.data?.metric.aggregations.flatMap((name) =>
    name === "pNN" ? ["p50", "p95", "p99"] : name,
  );
  const setMetric = (name: string) => {
    const { conflicts = [], type = "", unit = "", monotonic } = metrics?.find((each) => each.name === name) ?? {};
    set({
      metric: name,
      metric_type: conflicts.includes("type") ? type : "",
      metric_unit: conflicts.includes("unit") ? unit : "",
      monotonic: conflicts.includes("monotonic") ? `${monotonic ?? ""}` : "",
      aggregation: "",
    });
  };
  useEffect(() => {
    if (!panel.metric && metrics?.[0]) setMetric(metrics[0].name);
  }, [metrics]);
  return (
    <>
      <div class="whole-row">
        <Select
          label="Metric"
          value={panel.metric}
          set={setMetric}
          options={toOptions(metrics?.map(({ name }) => name) ?? [])}
        />
        {metrics?.length === 0 && <small class="quiet">No metrics were received in this time range.</small>}
      </div>
      <Select
        label="Aggregation"
        value={panel.aggregation}
        set={(aggregation) => set({ aggregation })}
        options={[["", "Automatic"], ...toOptions(aggregations ?? [])]}
      />
      <GroupSelect
        value={panel.group_by}
        set={set}
        names={["service", ...(data?.attributes.map(({ name }) => name).sort() ?? [])]}
      />
      <FilterField {...props} schema={METRIC_SCHEMA} valueParameters={{ metric: panel.metric }} />
      {panel.group_by && <LimitInput value={panel.limit} set={set} />}
    </>
  );
}

function ServiceSelect({
  value,
  set,
  variables,
}: {
  value: string;
  set: (name: string) => void;
  variables: readonly string[];
}) {
  const services = useQuery<Services>(...servicesRequest(), ONCE).data?.services.map(({ service }) => service) ?? [];
  const names = [...variables.map((name) => `$${name}`), ...services.sort()];
  return <Select label="Service" value={value} set={set} options={[["", "All services"], ...toOptions(names)]} />;
}

function GroupSelect({
  value,
  set,
  names,
}: {
  value: string;
  set: (keys: { group_by: string }) => void;
  names: string[];
}) {
  const options = [["", "Nothing"] as const, ...toOptions(names)];
  return <Select label="Group by" value={value} set={(group_by) => set({ group_by })} options={options} />;
}

function LimitInput({ value, max = 100, set }: { value: number; max?: number; set: (keys: { limit: number }) => void }) {
  return (
    <NumberInput
      label="Maximum groups"
      min={1}
      max={max}
      value={value}
      set={(limit) => set({ limit: limit ?? value })}
    />
  );
}

interface FilterProps extends FieldsProps<{ q: string }> {
  schema: FilterSchema;
  valueParameters?: QueryParameters;
}

function FilterField({ panel, set, schema, valueParameters = {} }: FilterProps) {
  const id = useId();
  return (
    <div class="whole-row">
      <label for={id}>Filter</label>
      <FilterInput
        {...{ id, schema, valueParameters }}
        text={panel.q}
        setText={(q) => set({ q })}
        placeholder="None"
        error={undefined}
        errorId=""
      />
    </div>
  );
}
