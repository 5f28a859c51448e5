import { useQuery } from "../../api/query";
import { QueryContent } from "../../components/query-content";
import { pathSegments } from "../../state/location";
import { DashboardList } from "./dashboard-list";
import { DashboardView } from "./dashboard-view";
import "./dashboards.css";
import { dashboardPath } from "./requests";
import type { StoredDashboard } from "./types";

/** The list of dashboards and saved views, or one dashboard. */
export function DashboardsPage() {
  const [page, id] = pathSegments.value;
  if (page !== "dashboards") return null;
  return id ? <DashboardPage key={id} id={id} /> : <DashboardList />;
}

function DashboardPage({ id }: { id: string }) {
  const query = useQuery<StoredDashboard>(dashboardPath(id), {}, { refetchOnUpdate: false });
  return <QueryContent query={query}>{(stored) => <DashboardView stored={stored} />}</QueryContent>;
}
