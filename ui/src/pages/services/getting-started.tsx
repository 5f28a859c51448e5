import { useState } from "preact/hooks";

import { usePolling } from "../../api/polling";
import type { Status } from "../../api/types";
import { CopyButton } from "../../components/copy-button";
import { ReceiverStatus } from "./receiver-status";
import "./getting-started.css";
import { SNIPPETS } from "./snippets";
import { TestTraceButton } from "./test-trace-button";

/** Instructions for sending the first spans, and whether any have arrived. */
export function GettingStarted() {
  const status = usePolling<Status>("/api/v1/status");
  const http = status?.receiving.otlp_http || "http://127.0.0.1:4318";
  const grpc = status?.receiving.otlp_grpc || "127.0.0.1:4317";
  return (
    <div class="getting-started">
      <section>
        <h2>Waiting for the first span</h2>
        <p>
          Any OpenTelemetry SDK or Collector can send data here: OTLP/HTTP at <code>{http}</code>, OTLP/gRPC at{" "}
          <code>{grpc}</code>. Your services appear here as soon as data arrives.
        </p>
        {status?.ingest && <TestTraceButton />}
        <Snippets http={http} grpc={grpc} />
      </section>
      {status && <ReceiverStatus status={status} />}
    </div>
  );
}

function Snippets({ http, grpc }: { http: string; grpc: string }) {
  const [language, setLanguage] = useState("Python");
  const text = SNIPPETS.find((snippet) => snippet.language === language)?.text(http, grpc) ?? "";
  return (
    <section aria-label="Examples">
      <div class="tools">
        <div class="choice" role="group" aria-label="Language">
          {SNIPPETS.map((snippet) => (
            <button
              key={snippet.language}
              type="button"
              aria-pressed={snippet.language === language}
              onClick={() => setLanguage(snippet.language)}
            >
              {snippet.language}
            </button>
          ))}
        </div>
        <CopyButton text={text} />
      </div>
      <pre tabIndex={0}>{text}</pre>
    </section>
  );
}
