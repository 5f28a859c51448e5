import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";

import { fetchJson } from "../api/client";
import type { LinkTemplate, LinkTemplates } from "../api/schemas";

export const TEMPLATES_PATH = "/api/v1/link-templates";

const templates = signal<readonly LinkTemplate[]>([]);
let isRequested = false;

/** Make the next component that shows links load the templates again. */
export function invalidateTemplates(): void {
  isRequested = false;
}

/** Return the URL templates of the tenant. All values on a page share one request, and are plain text until then. */
export function useLinkTemplates(): readonly LinkTemplate[] {
  useEffect(() => {
    if (isRequested) return;
    isRequested = true;
    fetchJson<LinkTemplates>(TEMPLATES_PATH, {}).then((answer) => {
      templates.value = answer.templates;
    }, invalidateTemplates);
  }, []);
  return templates.value;
}
