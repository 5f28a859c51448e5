/** Starts the requests that the current page needs while its code is still loading. */
import { type ApiRequest, type Occasion, requestHeaders, requestUrl } from "./api/client";
import { prefetch } from "./api/prefetch";
import { comparedServicesRequest, incidentsRequest, incomingRequest, isCompleteTraceId, queuesRequest, traceSpansRequest } from "./api/requests";
import { serviceMapRequest } from "./pages/map/map-request";
import { parameter, pathSegments } from "./state/location";
import { isLive } from "./state/range";

function start([path, parameters]: ApiRequest, occasion: Occasion = isLive.value ? "live" : "once"): void {
  prefetch(requestUrl(path, parameters), requestHeaders(path, occasion));
}

const [page, id] = pathSegments.value;
if (page === undefined) {
  start(incidentsRequest(), "once");
  start(incomingRequest());
}
if (page === undefined || (page === "services" && !id)) {
  start(comparedServicesRequest());
  start(queuesRequest());
}
if (page === "map" && !parameter("as")) start(serviceMapRequest());
if (page === "traces" && id && isCompleteTraceId(id)) start(traceSpansRequest(id), "once");
