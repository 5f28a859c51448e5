import { lazy } from "../../components/lazy";
import { pathSegments } from "../../state/location";

const SearchPage = lazy(async () => (await import("./search")).SearchPage);
const TracePage = lazy(async () => (await import("../trace/page")).TracePage);

/** The search at `/traces`, or a single trace at `/traces/<id>`. */
export function TracesPage() {
  const id = pathSegments.value[1];
  return id ? <TracePage key={id} id={id} /> : <SearchPage />;
}
