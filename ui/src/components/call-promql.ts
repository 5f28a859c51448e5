/** Return PromQL for the rate of a metric `traces_service_graph_request_*` of the calls with some labels. */
export function callRate(metric: string, labels: Readonly<Record<string, string>>): string {
  const matchers = Object.entries(labels).map(([label, value]) => `${label}=${JSON.stringify(value)}`);
  return `rate(traces_service_graph_request_${metric}{${matchers.join(", ")}}[$__rate_interval])`;
}
