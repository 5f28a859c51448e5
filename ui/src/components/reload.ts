/** Recovery from a failed import: the service is down, or an upgrade has replaced the files of the page. */
import { browserUrl } from "../state/path-prefix";
import { survivesReload, tabStorage } from "../state/storage";

const STORAGE_KEY = "reloaded";
const RETRY_MS = 2000;

let isReloading = false;

/**
 * Reload the document as soon as the service responds. The URL keeps the state of the page.
 *
 * Returns without a reload if the previous one did not help, or when the signal is aborted.
 */
export async function reloadWhenAvailable(signal: AbortSignal): Promise<void> {
  let wasUnavailable = false;
  while (!(await isAvailable())) {
    wasUnavailable = true;
    await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    if (signal.aborted) return;
  }
  const mayHaveReloaded = tabStorage.getItem(STORAGE_KEY) !== null || !survivesReload(tabStorage);
  if (signal.aborted || (!wasUnavailable && mayHaveReloaded)) return;
  tabStorage.setItem(STORAGE_KEY, "yes");
  isReloading = true;
  window.location.reload();
  await new Promise(() => undefined); // nothing else may run until the new document replaces this one
}

/** Allow another reload, after an import succeeded. */
export function clearReloadMarker(): void {
  if (!isReloading) tabStorage.removeItem(STORAGE_KEY);
}

async function isAvailable(): Promise<boolean> {
  return fetch(browserUrl("/"), { method: "HEAD", cache: "no-store" }).then(
    ({ ok }) => ok,
    () => false,
  );
}
