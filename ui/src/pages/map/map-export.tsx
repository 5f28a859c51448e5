import { useState } from "preact/hooks";

import { downloadFile } from "../../components/download";
import { exportPng, exportSvg } from "./image-export";
import { textExportUrl } from "./map-request";

/** Buttons that export the map as an image or text. */
export function MapExport() {
  const [error, setError] = useState("");
  const save = (extension: string, createFile: (drawing: SVGSVGElement) => Promise<Blob>) =>
    download(extension, createFile).then(
      () => setError(""),
      (error: unknown) => setError(`Could not create the ${extension.toUpperCase()} file: ${reason(error)}`),
    );
  return (
    <div class="save-as">
      Export as{" "}
      <button type="button" onClick={() => void save("svg", async (drawing) => exportSvg(drawing))}>
        SVG
      </button>
      <button type="button" onClick={() => void save("png", async (drawing) => exportPng(exportSvg(drawing)))}>
        PNG
      </button>
      <a href={textExportUrl("dot")}>DOT</a>
      <a href={textExportUrl("mermaid")}>Mermaid</a>
      {error && (
        <p class="notice problem" role="alert">
          {error}
        </p>
      )}
    </div>
  );
}

const reason = (error: unknown) => (error instanceof Error ? error.message : String(error));

async function download(extension: string, createFile: (drawing: SVGSVGElement) => Promise<Blob>): Promise<void> {
  const drawing = document.querySelector<SVGSVGElement>(".canvas > svg");
  if (!drawing) return;
  downloadFile(`service-map.${extension}`, await createFile(drawing));
}
