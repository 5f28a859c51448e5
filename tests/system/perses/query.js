// Queries a server with the data sources and queries of Perses's plugins, and prints their results as JSON.
// Arguments: the URL, the start of the data in unix milliseconds, a trace id, and PromQL expressions to parse.

const Module = require("node:module");

// Perses's web UI is not installed, so the editors are left out, and there are no variables of dashboards.
const pluginSystem = { replaceVariables: (text) => text, datasourceSelectValueToSelector: (selector) => selector };
pluginSystem.replaceVariable = (text, name, value) => text.replaceAll(`$${name}`, value);
const requireModule = Module.prototype.require;
Module.prototype.require = function (name) {
  if (name === "@perses-dev/plugin-system") return pluginSystem;
  if (name === "@perses-dev/components" || name.endsWith("DatasourceEditor")) return {};
  return requireModule.call(this, name);
};

const [url, start, traceId, ...expressions] = process.argv.slice(2);
const timeRange = { start: new Date(Number(start) - 60_000), end: new Date(Number(start) + 120_000) };
const seconds = { start: timeRange.start / 1000, end: timeRange.end / 1000 };

function load(plugin, path) {
  return require(`@perses-dev/${plugin}-plugin/lib/cjs/${path}`);
}

function connect(datasource, directUrl) {
  const client = datasource.createClient({ directUrl }, {});
  const datasourceStore = {
    getDatasource: async () => ({ plugin: { spec: { directUrl } } }),
    getDatasourceClient: async () => client,
    listDatasourceSelectItems: async () => [],
  };
  return { client, context: { datasourceStore, timeRange, absoluteTimeRange: timeRange, variableState: {} } };
}

async function tempo() {
  const { client, context } = connect(load("tempo", "plugins/tempo-datasource").TempoDatasource, `${url}/tempo`);
  const { getTraceData } = load("tempo", "plugins/tempo-trace-query/get-trace-data");
  return {
    search: (await getTraceData({ query: "{ status = error }" }, context)).searchResult,
    noResult: (await getTraceData({ query: '{ name = "none" }' }, context)).searchResult,
    trace: (await getTraceData({ query: traceId }, context)).trace,
    scopes: (await client.searchTags({ scope: "span", ...seconds })).scopes,
    values: (await client.searchTagValues({ tag: "resource.service.name", ...seconds })).tagValues,
  };
}

async function prometheus() {
  const { PrometheusDatasource } = load("prometheus", "plugins/prometheus-datasource");
  const { client, context } = connect(PrometheusDatasource, `${url}/prometheus`);
  const { getTimeSeriesData } = load("prometheus", "plugins/prometheus-time-series-query/get-time-series-data");
  const serialize = load("prometheus", "components/promql/serialize").default;
  const spec = { query: "max_over_time(stock[$__rate_interval])", seriesNameFormat: "{{job}}" };
  const trees = await Promise.all(expressions.map((query) => client.parseQuery({ query })));
  return {
    isHealthy: await client.healthCheck(),
    range: (await getTimeSeriesData(spec, context)).series,
    instant: (await getTimeSeriesData(spec, { ...context, mode: "instant" })).series,
    values: (await client.labelValues({ labelName: "job", "match[]": ["stock"], ...seconds })).data,
    expressions: trees.map((tree) => serialize(tree.data)),
  };
}

async function loki() {
  const { client, context } = connect(load("loki", "datasources/loki-datasource/LokiDatasource").LokiDatasource, url);
  const { getLokiLogData } = load("loki", "queries/loki-log-query/get-loki-log-data");
  const { getLokiTimeSeriesData } = load("loki", "queries/loki-time-series-query/get-loki-time-series-data");
  const query = '{service_name="cart"}';
  return {
    entries: (await getLokiLogData({ query, direction: "forward" }, context)).logs.entries,
    series: (await getLokiTimeSeriesData({ query: `sum(count_over_time(${query}[5m]))` }, context)).series,
    values: (await client.labelValues("service_name", seconds.start, seconds.end)).data,
    volumes: (await client.volume({ query, ...seconds })).data.result,
  };
}

async function main() {
  console.log(JSON.stringify({ tempo: await tempo(), prometheus: await prometheus(), loki: await loki() }));
}

main();
