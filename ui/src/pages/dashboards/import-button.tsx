import { useRef, useState } from "preact/hooks";

import { type Outcome, sendJson } from "../../api/client";
import type { ImportPreview } from "../../api/schemas";
import { navigate } from "../../state/location";
import { FormDialog } from "../../components/form-dialog";
import { DASHBOARDS, dashboardLink, sendChange } from "./requests";
import type { StoredDashboard } from "./types";

interface Preview {
  content: object;
  notes: string[];
}

/** Imports a dashboard from a file and opens it. If parts would be left out, it asks first. */
export function ImportButton() {
  const inputRef = useRef<HTMLInputElement>(null);
  const [{ result, error }, setOutcome] = useState<Outcome<Preview>>({});
  const handleFile = async (input: HTMLInputElement) => {
    const file = input.files?.[0];
    if (!file) return;
    const outcome = await previewFile(file);
    input.value = ""; // so that the same file can be selected again
    if (outcome.result?.notes.length === 0) setOutcome(await importAndOpen(outcome.result));
    else setOutcome(outcome);
  };
  return (
    <>
      <button type="button" title="A JSON file from Spanhouse or Grafana" onClick={() => inputRef.current?.click()}>
        Import
      </button>
      <input
        ref={inputRef}
        type="file"
        accept=".json"
        hidden
        onChange={(event) => void handleFile(event.currentTarget)}
      />
      {error && (
        <p class="notice problem" role="alert">
          Could not import the file: {error}
        </p>
      )}
      {result && (
        <FormDialog
          title="Import with changes"
          action="Open dashboard"
          submit={async () => (await importAndOpen(result)).error}
          close={() => setOutcome({})}
        >
          <ul>
            {result.notes.map((note) => (
              <li>{note}</li>
            ))}
          </ul>
        </FormDialog>
      )}
    </>
  );
}

async function importAndOpen({ content }: Preview): Promise<{ error?: string }> {
  const { result, error } = await sendChange<StoredDashboard>("POST", `${DASHBOARDS}/import`, content);
  if (result) navigate(dashboardLink(result.id));
  return error ? { error } : {};
}

async function previewFile(file: File): Promise<Outcome<Preview>> {
  try {
    const content: unknown = JSON.parse(await readText(file));
    if (typeof content !== "object" || !content || Array.isArray(content)) return { error: "expected a JSON object" };
    const { result, error = "" } = await sendJson<ImportPreview>("POST", `${DASHBOARDS}/import/preview`, content);
    return result ? { result: { content, notes: result.notes } } : { error };
  } catch (error) {
    return { error: `it is not valid JSON: ${(error as Error).message}` };
  }
}

/** Return the text of a file in UTF-8, or in UTF-16 as programs on Windows save it. */
async function readText(file: File): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encoding =
    bytes[0] === 0xff || bytes[1] === 0 ? "utf-16le" : bytes[0] === 0xfe || bytes[0] === 0 ? "utf-16be" : "utf-8";
  return new TextDecoder(encoding, { fatal: true }).decode(bytes);
}
