import { expect, test } from "vitest";

import { type Draft, NEW_RULE, draftsOfQueries, draftsOfSpans, suggestThreshold } from "./draft";

test.each<[Partial<Draft>, (number | null)[][], number]>([
  [{ measure: "latency" }, [[0.074, 0.07, null, 4], [0.01]], 0.15],
  [{ measure: "latency" }, [[null]], 0.5],
  [{ measure: "requests", operator: "<" }, [[10], [100]], 5],
  [{ measure: "error_rate" }, [[0.001]], 0.05],
  [{ measure: "promql", unit: "ratio" }, [[0.8]], 0.9],
])("the threshold for %j stays clear of the usual values", (keys, lines, expected) => {
  const series = lines.map((values) => ({ name: "", values }));
  expect(suggestThreshold({ ...NEW_RULE, ...keys }, series)).toBe(expected);
});

test("a chart of all requests of a service becomes a rule on its rollups", () => {
  expect(draftsOfSpans({ service: "cart", percentiles: [50, 99], group_by: "service" })).toMatchObject([
    { measure: "latency", service: "cart", percentile: 99 },
  ]);
});

test.each<[Parameters<typeof draftsOfSpans>[0], string]>([
  [{ q: "a = 1", percentiles: [99] }, 'measure="p99(duration)", q="a = 1", environment="test", spans="entry"'],
  [{ measure: "errors", q: "a = 1 or b = 2" }, 'measure="rate", q="(a = 1 or b = 2) and status = error", environment="test", spans="entry"'],
  [{ measure: "error_rate", service: "cart", spans: "all" }, 'measure="error_ratio", service="cart", environment="test"'],
  [{ measure: "requests", group_by: "service, a|b" }, 'measure="rate", group_by="service,a", environment="test", spans="entry"'],
  [{ measure: "sum", sum: "tokens", spans: "all" }, 'measure="sum(tokens)", environment="test"'],
])("the rule for the chart %j keeps its selection", (panel, matchers) => {
  expect(draftsOfSpans(panel, "test").map(({ query }) => query)).toEqual([`spanhouse_analyze{${matchers}, window="5m"}`]);
});

test("a chart by request becomes a rule for each request", () => {
  const draft = draftsOfSpans({ service: "cart", group_by: "operation", by: "request" }, "test")[0]!;

  expect(draft).toMatchObject({ name: "p95 latency of cart in test by request", measure: "promql", unit: "s" });
  expect(draft.query).toBe(
    "histogram_quantile(0.95, sum by (service, environment, request) " +
      '(rate(spanhouse_service_request_seconds{service="cart", environment="test"}[5m])))',
  );
});

test("queries of a chart get a fixed window", () => {
  const queries = ["a", "b"].map((legend) => ({ legend, expr: `rate(${legend}[$__rate_interval])`, instant: false, min_step: "", step_factor: 1 }));
  const drafts = draftsOfQueries({ type: "promql", title: "Calls", unit: "/s", queries });
  expect(drafts[1]).toMatchObject({ name: "Calls (b)", query: "rate(b[5m])", unit: "/s" });
});
