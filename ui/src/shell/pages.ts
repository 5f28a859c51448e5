/** The pages of the application. */
import { computed } from "@preact/signals";
import type { ComponentType } from "preact";

import { isAlertingOff } from "../api/alert-summary";
import { type Action, isAllowed } from "../api/me";
import type { IconName } from "../components/icon";
import { lazy } from "../components/lazy";
import { TracesPage } from "../pages/traces/page";
import { pathSegments } from "../state/location";

export interface Page {
  /** The first segment of the path. */
  name: string;
  title: string;
  /** The title at `/<name>/<id>`, if the page has such paths. */
  itemTitle?: string;
  /** Whether the page of an item shows its title itself, because it can be too long for the header. */
  showsOwnTitle?: boolean;
  icon: IconName;
  /** Opens the page after `g`. */
  shortcut: string;
  /** The page of the manual to which the help leads. */
  manual: string;
  component: ComponentType;
  /** The query parameter that replaces the list by one item, whose name becomes the heading. */
  itemParameter?: string;
}

export const PAGES: readonly Page[] = [
  {
    name: "",
    title: "Overview",
    icon: "overview",
    shortcut: "o",
    manual: "docs/guides/web-ui.md#see-what-is-wrong-and-why",
    component: lazy(async () => (await import("../pages/overview/page")).OverviewPage),
  },
  {
    name: "services",
    title: "Services",
    icon: "services",
    shortcut: "s",
    manual: "docs/guides/web-ui.md#find-the-service-that-has-a-problem",
    component: lazy(async () => (await import("../pages/services/page")).ServicesPage),
  },
  {
    name: "map",
    title: "Map",
    icon: "map",
    shortcut: "m",
    manual: "docs/guides/service-map.md",
    component: lazy(async () => (await import("../pages/map/page")).MapPage),
  },
  {
    name: "traces",
    title: "Traces",
    itemTitle: "Trace",
    icon: "traces",
    shortcut: "t",
    manual: "docs/guides/search.md",
    component: TracesPage,
  },
  {
    name: "logs",
    title: "Logs",
    icon: "logs",
    shortcut: "l",
    manual: "docs/guides/logs.md",
    component: lazy(async () => (await import("../pages/logs/page")).LogsPage),
  },
  {
    name: "errors",
    title: "Errors",
    itemTitle: "Error",
    icon: "errors",
    shortcut: "x",
    manual: "docs/guides/web-ui.md#see-why-requests-fail",
    component: lazy(async () => (await import("../pages/errors/page")).ErrorsPage),
  },
  {
    name: "explain",
    title: "Explain",
    icon: "explain",
    shortcut: "w",
    manual: "docs/guides/explain.md",
    component: lazy(async () => (await import("../pages/explain/page")).ExplainPage),
  },
  {
    name: "databases",
    title: "Databases",
    icon: "databases",
    shortcut: "b",
    manual: "docs/guides/databases-and-queues.md",
    component: lazy(async () => (await import("../pages/databases/page")).DatabasesPage),
    itemParameter: "name",
  },
  {
    name: "queues",
    title: "Queues",
    icon: "queues",
    shortcut: "q",
    manual: "docs/guides/databases-and-queues.md#see-whether-consumers-keep-up",
    component: lazy(async () => (await import("../pages/queues/page")).QueuesPage),
    itemParameter: "name",
  },
  {
    name: "dashboards",
    title: "Dashboards",
    itemTitle: "Dashboard",
    icon: "dashboards",
    shortcut: "d",
    manual: "docs/guides/dashboards.md",
    component: lazy(async () => (await import("../pages/dashboards/page")).DashboardsPage),
  },
  {
    name: "incidents",
    title: "Incidents",
    itemTitle: "Incident",
    showsOwnTitle: true,
    icon: "incidents",
    shortcut: "a",
    manual: "docs/guides/alerting.md#read-and-acknowledge-an-incident",
    component: lazy(async () => (await import("../pages/incidents/page")).IncidentsPage),
  },
  {
    name: "insights",
    title: "Insights",
    icon: "insights",
    shortcut: "h",
    manual: "docs/guides/insights.md",
    component: lazy(async () => (await import("../pages/insights/page")).InsightsPage),
  },
  {
    name: "rules",
    title: "Alert rules",
    icon: "alerts",
    shortcut: "r",
    manual: "docs/guides/alerting.md",
    component: lazy(async () => (await import("../pages/rules/page")).RulesPage),
  },
  {
    name: "slos",
    title: "SLOs",
    itemTitle: "SLO",
    icon: "slos",
    shortcut: "z",
    manual: "docs/guides/alerting-analyses.md",
    component: lazy(async () => (await import("../pages/slos/page")).SlosPage),
  },
  {
    name: "checks",
    title: "Checks",
    icon: "checks",
    shortcut: "c",
    manual: "docs/guides/checks.md",
    component: lazy(async () => (await import("../pages/checks/page")).ChecksPage),
  },
  {
    name: "report",
    title: "Weekly report",
    icon: "table",
    shortcut: "k",
    manual: "docs/guides/weekly-report.md",
    component: lazy(async () => (await import("../pages/report/page")).ReportPage),
  },
  {
    name: "network",
    title: "Hosts",
    icon: "network",
    shortcut: "n",
    manual: "docs/guides/hosts.md",
    component: lazy(async () => (await import("../pages/network/page")).NetworkPage),
  },
  {
    name: "metric",
    title: "Metrics",
    icon: "metrics",
    shortcut: "e",
    manual: "docs/guides/metrics.md",
    component: lazy(async () => (await import("../pages/metrics/page")).MetricsPage),
  },
  {
    name: "start",
    title: "Add data",
    icon: "plus",
    shortcut: "f",
    manual: "docs/guides/sending-data.md",
    component: lazy(async () => (await import("../pages/start/first-start")).FirstStart),
  },
  {
    name: "receivers",
    title: "Receivers",
    icon: "receivers",
    shortcut: "v",
    manual: "docs/guides/notifications.md",
    component: lazy(async () => (await import("../pages/receivers/page")).ReceiversPage),
  },
  {
    name: "privacy",
    title: "Privacy",
    icon: "key",
    shortcut: "y",
    manual: "docs/guides/privacy.md",
    component: lazy(async () => (await import("../pages/privacy/page")).PrivacyPage),
  },
  {
    name: "links",
    title: "Links",
    icon: "external",
    shortcut: "i",
    manual: "docs/guides/links.md",
    component: lazy(async () => (await import("../pages/links/page")).LinksPage),
  },
  {
    name: "status",
    title: "System status",
    icon: "status",
    shortcut: "u",
    manual: "docs/reference/web-ui.md#system-status",
    component: lazy(async () => (await import("../pages/status/page")).StatusPage),
  },
  {
    name: "access",
    title: "Users",
    icon: "access",
    shortcut: "p",
    manual: "docs/operate/access.md",
    component: lazy(async () => (await import("../pages/access/page")).AccessPage),
  },
];

const ALERTING_PAGES = ["incidents", "rules", "slos", "report", "receivers"];

const ADMIN_PAGES: Record<string, Action> = { access: "manage_access", privacy: "read_privacy", links: "change_links" };

function isShown(name: string): boolean {
  const action = ADMIN_PAGES[name];
  return !action || isAllowed(action) || pathSegments.value[0] === name;
}

export const availablePages = computed(() =>
  PAGES.filter(({ name }) => (ALERTING_PAGES.includes(name) ? !isAlertingOff.value : isShown(name))),
);
