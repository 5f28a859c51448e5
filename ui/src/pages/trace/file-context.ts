import { createContext } from "preact";
import { useContext } from "preact/hooks";

import type { CallGroup, TraceFindings } from "../../api/schemas";
import type { OtlpTrace } from "./otlp";

interface TraceInFile {
  otlp: OtlpTrace;
  analysis: TraceFindings;
  calls: CallGroup[];
  /** All traces of the file. */
  traceIds: ReadonlySet<string>;
}

export const FileContext = createContext<TraceInFile | undefined>(undefined);

/** Return the data of the shown trace if it comes from a file. Components then leave out what needs the store. */
export const useFile = () => useContext(FileContext);
