import "../trace/trace.css";
import "../trace/waterfall.css";

import { useMemo } from "preact/hooks";

import type { FileTrace, FileTraceSummary } from "../../api/schemas";
import { EmptyState } from "../../components/empty-state";
import { Name } from "../../components/name";
import { Loading } from "../../components/query-content";
import { displayName, plural } from "../../format";
import { link, parameter } from "../../state/location";
import { useTitle } from "../../state/title";
import { FileContext } from "../trace/file-context";
import { type Columns, readTrace } from "../trace/trace";
import { TraceView } from "../trace/trace-view";
import { useTraceFile } from "./file-query";
import { OpenFileButton, openedFile } from "./open-file";
import { TraceList } from "./trace-list";

/** The traces of the opened file as a list, or one of them. */
export function TraceFilePage() {
  const [file, traceId] = [openedFile.value, parameter("trace")];
  const whole = useTraceFile(file);
  const traces = whole.result?.traces ?? [];
  const isSelected = traces.length > 1 && traceId !== "";
  const selected = useTraceFile(isSelected ? file : undefined, traceId);
  const { result, error } = isSelected ? selected : whole;
  const root = result?.trace && result.traces[0];
  useTitle(root ? `${displayName(root.root_service)} ${displayName(root.root_operation)}` : "Trace file");
  if (!file || error) {
    return (
      <>
        {file && (
          <p class="notice problem" role="alert">
            Could not open <Name value={file.name} />: {error}
          </p>
        )}
        <EmptyState icon="traces" title="Open a trace file" action={<OpenFileButton />}>
          Drop a file with OTLP, or a download of Jaeger, Zipkin, Tempo or Grafana. Spanhouse does not store it.
        </EmptyState>
      </>
    );
  }
  return (
    <>
      <p class="tools opened-file">
        <span>
          <Name value={file.name} /> <span class="quiet">is open in this tab only, and is not stored.</span>
        </span>
        {isSelected && (
          <a class="button" href={link("/traces/file")}>
            All {plural(traces.length, "trace")}
          </a>
        )}
        <OpenFileButton />
      </p>
      {result?.warning && <p class="notice caution">Parts of the file cannot be shown ({result.warning}).</p>}
      {!result && <Loading>Reading the file…</Loading>}
      {result?.trace && <FileTraceView content={result.trace} traces={traces} />}
      {result && !result.trace && <TraceList traces={traces} />}
    </>
  );
}

function FileTraceView({ content, traces }: { content: FileTrace; traces: readonly FileTraceSummary[] }) {
  const { columns, otlp, analysis, calls } = content;
  const trace = useMemo(() => readTrace(columns as unknown as Columns, analysis.clock_corrections), [content]);
  const file = useMemo(() => ({ otlp, analysis, calls, traceIds: new Set(traces.map(({ trace_id }) => trace_id)) }), [content]);
  return (
    <FileContext.Provider value={file}>
      <TraceView id={analysis.trace_id} trace={trace} />
    </FileContext.Provider>
  );
}
