import { useMemo, useState } from "preact/hooks";

import { isDenied, me } from "../api/me";
import { useQuery } from "../api/query";
import { servicesRequest } from "../api/requests";
import type { ChecksAnswer, NodesAnswer, ServiceMap } from "../api/schemas";
import type { MapNode, Metrics, Services } from "../api/types";
import { type Option, OptionList, useOptionList } from "../components/option-list";
import { tracePath } from "../filter/conditions";
import { describeLength } from "../format";
import { dashboardLink, useDashboardList, useSavedViews } from "../pages/dashboards/requests";
import { createNodeId } from "../pages/map/graph";
import { link, navigate } from "../state/location";
import { LIVE_RANGES, range, selectLiveRange } from "../state/range";
import { THEMES, type Theme, selectTheme } from "../state/theme";
import { Dialog } from "../components/dialog";
import { helpIsOpen, paletteIsOpen } from "./open-dialogs";
import { type Page, availablePages } from "./pages";
import { isSettingsPage, settingsViews } from "./settings";
import { shareView } from "./share";

interface Target extends Option {
  /** A URL, or an action. */
  to: string | (() => unknown);
}

const MAX_TARGETS = 12;
const MAX_ROWS = 10_000;
/** Parts of pages that the navigation does not name. */
const PAGE_PARTS = [
  { text: "Kept and pinned traces", description: "Page", path: "/traces/kept" },
  { text: "Open a trace file", description: "Page", path: "/traces/file" },
  { text: "Disk usage", description: "Settings", path: "/status" },
];

/** A search field that runs actions, and leads to pages, services, databases, queues, hosts, checks, metrics and traces. */
export function Palette() {
  const [text, setText] = useState("");
  const destinations = useDestinations(text.trim());
  const matches = useMemo(() => findTargets(text.trim(), destinations), [text, destinations]);
  const optionList = useOptionList(matches.length, 0);
  const close = () => (paletteIsOpen.value = false);
  const openTarget = (target: Target | undefined) => {
    if (!target) return;
    close();
    if (typeof target.to === "string") navigate(target.to);
    else target.to();
  };
  const handleKey = (event: KeyboardEvent) => {
    if (event.key === "Enter") openTarget(matches[optionList.activeIndex]);
    else if (!optionList.handleKey(event)) return;
    event.preventDefault();
  };
  return (
    <Dialog title="Go to" class="palette" close={close}>
      <input
        type="text"
        role="combobox"
        aria-label="Go to"
        aria-expanded="true"
        aria-controls="targets"
        aria-activedescendant={matches[optionList.activeIndex] && `targets-${optionList.activeIndex}`}
        placeholder="Page, action, service, check, trace ID or any value"
        autocomplete="off"
        spellcheck={false}
        value={text}
        onInput={(event) => {
          setText(event.currentTarget.value);
          optionList.setActiveIndex(0);
        }}
        onKeyDown={handleKey}
      />
      <OptionList
        id="targets"
        label="Destinations"
        options={matches}
        state={optionList}
        onSelect={(index) => openTarget(matches[index])}
      />
    </Dialog>
  );
}

/** Return everything that can be found. Long lists are loaded only when the user types. */
function useDestinations(text: string): readonly Target[] {
  const isSearching = text !== "";
  const once = { refetchOnUpdate: false };
  const services = useQuery<Services>(...servicesRequest(), once).data?.services;
  const peers = useQuery<ServiceMap>(isSearching ? "/api/v1/service-map" : "", range.value, once).data?.nodes;
  const hosts = useQuery<NodesAnswer>(isSearching ? "/api/v1/nodes" : "", { limit: MAX_ROWS }, once).data?.nodes;
  const checks = useQuery<ChecksAnswer>(isSearching ? "/api/v1/checks" : "", { limit: MAX_ROWS }, once).data?.checks;
  const metrics = useQuery<Metrics>(isSearching ? "/api/v1/metrics" : "", { ...range.value, name: text.split(" ")[0] }, once).data?.metrics;
  const dashboards = useDashboardList().data?.dashboards;
  const views = useSavedViews().data?.views;
  const pages = availablePages.value;
  return useMemo(
    () => [
      ...pages
        .filter((page) => !isSettingsPage(page))
        .map(({ name, title }) => ({ text: title, description: "Page", to: link(`/${name}`) })),
      ...settingsViews().map(({ title, href }) => ({ text: title, description: "Settings", to: href })),
      ...(services ?? []).map(({ service }) => ({
        text: service,
        description: "Service",
        to: link(`/services/${encodeURIComponent(service)}`),
      })),
      ...(views ?? []).map(({ name, url }) => ({ text: name, description: "View", to: url })),
      ...(dashboards ?? []).map(({ id, name }) => ({ text: name, description: "Dashboard", to: dashboardLink(id) })),
      ...(peers ?? []).flatMap(peerTargets),
      ...(hosts ?? []).map(({ id, name }) => ({ text: name, description: "Host", to: link("/network", { node: id }) })),
      ...(checks ?? []).map(({ name }) => ({ text: name, description: "Check", to: link("/checks", { check: name }) })),
      ...PAGE_PARTS.map(({ path, ...option }) => ({ ...option, to: link(path) })),
      ...actions(pages),
      ...[...new Set(metrics?.map(({ name }) => name))].map((name) => ({ text: name, description: "Metric", to: link("/metric", { name }) })),
    ],
    [pages, services, views, dashboards, peers, hosts, checks, metrics, me.value],
  );
}

/** The pages that open the form for a new item with `?new=1`. */
const FORMS = { rules: "alert rule", slos: "SLO", receivers: "receiver", checks: "check", dashboards: "dashboard" };

function actions(pages: readonly Page[]): Target[] {
  return [
    ...Object.entries(FORMS)
      .filter(([name]) => pages.some((page) => page.name === name) && !isDenied(`change_${name as keyof typeof FORMS}`))
      .map(([name, noun]) => ({ text: `New ${noun}`, to: link(`/${name}`, { new: "1" }) })),
    ...Object.entries(THEMES).map(([name, text]) => ({ text: `${text} theme`, to: () => selectTheme(name as Theme) })),
    ...LIVE_RANGES.map((length) => ({ text: `Last ${describeLength(length)}`, to: () => selectLiveRange(length) })),
    { text: "Share this view", to: shareView },
    { text: "Keyboard shortcuts", to: () => (helpIsOpen.value = true) },
  ].map((action) => ({ ...action, description: "Action" }));
}

function peerTargets({ name, type }: MapNode): Target[] {
  if (type === "database") return [{ text: name, description: "Database", to: link("/databases", { name }) }];
  if (type === "messaging") return [{ text: name, description: "Queue", to: link("/queues", { name }) }];
  if (type !== "external") return [];
  return [
    { text: name, description: "External host", to: link("/map", { service: name, chosen: createNodeId(type, name) }) },
  ];
}

/** Return the destinations whose name or kind contains all words of a string, then a trace and the searches. */
function findTargets(text: string, destinations: readonly Target[]): readonly Target[] {
  const lowerText = text.toLowerCase();
  const words = lowerText.split(/\s+/);
  const isExact = (target: Target) => Number(target.text.toLowerCase() === lowerText);
  const matches = destinations
    .filter((target) =>
      words.every((word) => target.text.toLowerCase().includes(word) || target.description.toLowerCase() === word),
    )
    .sort((first, second) => isExact(second) - isExact(first))
    .slice(0, MAX_TARGETS);
  if (!text) return matches;
  const search = { text, description: "Find traces", to: link("/traces", { q: text }) };
  const logs = { text, description: "Find logs", to: link("/logs", { q: text }) };
  const path = tracePath(text);
  if (!path) return [...matches, search, logs];
  const trace = { text, description: "Trace", to: link(path) };
  // A number such as 20260131 or a UUID is more often a value than an id.
  return [...matches, ...(/^(?:\d{1,15}|\w{8}-\w{4}-.*)$/.test(text) ? [search, trace] : [trace, search]), logs];
}
