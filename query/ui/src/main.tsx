import "./prefetch-page"; // first, because loading the other modules takes a while
import { render } from "preact";

import { startAlertPolling } from "./api/alert-summary";
import { startLiveUpdates } from "./api/live-updates";
import { App } from "./app";
import { redirectAlertmanagerLink } from "./shell/alertmanager-links";
import { enableShortcuts } from "./shell/shortcuts";
import "./style.css";

redirectAlertmanagerLink();
startLiveUpdates();
startAlertPolling();
enableShortcuts();
render(<App />, document.body);
