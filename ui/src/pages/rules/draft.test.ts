import { expect, test } from "vitest";

import { type Draft, NEW_RULE, draftOfRequests, draftsOfQueries, suggestThreshold } from "./draft";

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

test("a chart of requests says what its rule leaves out", () => {
  const { draft, omitted } = draftOfRequests({
    service: "cart",
    percentiles: [50, 99],
    q: "a = 1",
    group_by: "service",
  });
  expect([draft.measure, draft.service, draft.percentile, omitted]).toEqual([
    "latency",
    "cart",
    99,
    ["the filter a = 1"],
  ]);
});

test("a chart by request becomes a rule for each request", () => {
  const { draft, omitted } = draftOfRequests({ service: "cart", group_by: "operation", by: "request" }, "test");

  expect(omitted).toEqual([]);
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
