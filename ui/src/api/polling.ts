import { useEffect, useState } from "preact/hooks";

import { fetchJson } from "./client";

const INTERVAL_MS = 2000;

/** Load a path every two seconds, for data whose changes the service does not announce. Undefined until it is loaded. */
export function usePolling<T>(path: string): T | undefined {
  const [data, setData] = useState<T>();
  useEffect(() => {
    const controller = new AbortController();
    let timer: ReturnType<typeof setTimeout>;
    const load = async () => {
      await fetchJson<T>(path, {}, controller.signal).then(setData, () => undefined);
      if (!controller.signal.aborted) timer = setTimeout(() => void load(), INTERVAL_MS);
    };
    void load();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [path]);
  return data;
}
