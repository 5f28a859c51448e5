/**
 * Attributes of OpenTelemetry's semantic conventions that have had several names. The newest name comes first.
 * core/spanhouse_storage/semantics/conventions.py has the same lists, which tests/native/test_conventions.py proves.
 */

export const ENVIRONMENT = ["deployment.environment.name", "deployment.environment"];
export const FAAS_INSTANCE = ["faas.instance.id", "faas.instance"];
export const POD_VOLUME = ["k8s.pod.volume.name", "k8s.volume.name"];
export const SYSTEM_DEVICE = ["system.device.name", "system.device"];
export const REVISION = ["vcs.ref.head.revision", "vcs.repository.ref.revision"];
export const HTTP_STATUS = ["http.response.status_code", "http.status_code"];
export const RPC_STATUS = [
  "rpc.status_code",
  "rpc.response.status_code",
  "rpc.grpc.status_code",
  "rpc.connect_rpc.error_code",
  "rpc.jsonrpc.error_code",
  "grpc.status_code",
];
export const MODEL_PROVIDER = ["gen_ai.provider.name", "gen_ai.system"];
export const INPUT_TOKENS = ["gen_ai.usage.input_tokens", "gen_ai.usage.prompt_tokens"];
export const OUTPUT_TOKENS = ["gen_ai.usage.output_tokens", "gen_ai.usage.completion_tokens"];
export const CODE_FILE = ["code.file.path", "code.filepath"];
export const CODE_LINE = ["code.line.number", "code.lineno"];

/** Return the labels that attributes have in PromQL. */
export const toLabels = (keys: readonly string[]) => keys.map((key) => key.replaceAll(".", "_"));

/** Return the value of the first key that is set. */
export const firstValue = <T>(values: Readonly<Record<string, T>>, keys: readonly string[]): T | undefined =>
  keys.map((key) => values[key]).find((value) => value !== undefined);
