/** Examples for sending data to this service, by language. */

export interface Snippet {
  language: string;
  text: (http: string, grpc: string) => string;
}

const exportVariables = (http: string) => `export OTEL_EXPORTER_OTLP_ENDPOINT=${http}
export OTEL_EXPORTER_OTLP_PROTOCOL=http/protobuf
export OTEL_SERVICE_NAME=my-service`;

export const SNIPPETS: readonly Snippet[] = [
  {
    language: "Python",
    text: (http) => `pip install opentelemetry-distro opentelemetry-exporter-otlp
opentelemetry-bootstrap -a install
${exportVariables(http)}
opentelemetry-instrument python app.py`,
  },
  {
    language: "Node.js",
    text: (http) => `npm install @opentelemetry/api @opentelemetry/auto-instrumentations-node
${exportVariables(http)}
export OTEL_NODE_RESOURCE_DETECTORS=env,host,os,process
node --require @opentelemetry/auto-instrumentations-node/register app.js`,
  },
  {
    language: "Go",
    text: (_, grpc) => `exporter, err := otlptracegrpc.New(ctx,
    otlptracegrpc.WithEndpoint("${grpc}"), otlptracegrpc.WithInsecure())
if err != nil {
    log.Fatal(err)
}
provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter))
otel.SetTracerProvider(provider)
defer provider.Shutdown(ctx)  // OTEL_SERVICE_NAME names the service`,
  },
  {
    language: "Java",
    text: (http) => `curl -LO https://github.com/open-telemetry/opentelemetry-java-instrumentation/releases/latest/download/opentelemetry-javaagent.jar
${exportVariables(http)}
java -javaagent:opentelemetry-javaagent.jar -jar app.jar`,
  },
  {
    language: "curl",
    text: (http) => `curl ${http}/v1/traces -H 'Content-Type: application/json' -d '{"resourceSpans":[{
  "resource":{"attributes":[{"key":"service.name","value":{"stringValue":"my-service"}}]},
  "scopeSpans":[{"spans":[{"name":"hello","kind":2,
    "traceId":"'$(openssl rand -hex 16)'","spanId":"'$(openssl rand -hex 8)'",
    "startTimeUnixNano":"'$(date +%s)000000000'","endTimeUnixNano":"'$(date +%s)250000000'"}]}]}]}'`,
  },
];
