import { type Fetch, type QueryResult, useLoad } from "../../../api/query";
import { Placeholder } from "../../../components/placeholder";
import { QueryContent } from "../../../components/query-content";
import { isLive, range } from "../../../state/range";
import type { Panel } from "../types";
import type { Values } from "../variables";
import { kindOf, panelTitle } from "./kinds";
import "./panels.css";

const OWN_TENANT = "_spanhouse";

/** While other data loads, the last is still shown, so it keeps the panel for which it was loaded. */
interface PanelData {
  panel: Panel;
  data: unknown;
  /** The warnings of all its responses. */
  meta: { warnings: string[] };
}

interface Warned {
  warnings?: string[];
  meta?: { warnings?: string[] | null };
}

/** Load the data of a panel while it is visible. `refreshSeconds` is the shortest pause; 0 loads only once. */
export function usePanelData(panel: Panel, values: Values, refreshSeconds: number, isVisible = true) {
  const { title, description, width, height, notes, ...source } = panel;
  const key = isVisible ? JSON.stringify([source, [...values], range.value]) : "";
  const tenant = "own_metrics" in panel && panel.own_metrics ? OWN_TENANT : "";
  const load = async (fetch: Fetch) => {
    const warnings: string[] = [];
    const data = await kindOf(panel).load(panel, values, async <T,>(...[path, parameters]: Parameters<Fetch>) => {
      const answer = await fetch<T & Warned>(path, parameters, tenant);
      // A chart of PromQL has its warnings in its footnote.
      if (panel.type !== "promql") warnings.push(...(answer.meta?.warnings ?? answer.warnings ?? []));
      return answer;
    });
    return { panel, data, meta: { warnings: [...new Set(warnings)] } };
  };
  const query = useLoad<PanelData>(key, load, {
    refetchOnUpdate: isLive.value && refreshSeconds > 0,
    minPauseMs: refreshSeconds * 1000,
  });
  return isVisible ? query : { ...query, isLoading: false };
}

interface Props {
  panel: Panel;
  values: Values;
  query: QueryResult<PanelData>;
  isTable?: boolean;
}

export function PanelContent({ panel, values, query, isTable = false }: Props) {
  return (
    <div class={`panel-content panel-${panel.type}`}>
      <QueryContent query={query} placeholder={<Placeholder />}>
        {(loaded) => {
          const { View } = kindOf(loaded.panel);
          return <View {...loaded} title={panelTitle(panel, values)} {...{ values, isTable }} />;
        }}
      </QueryContent>
    </div>
  );
}
