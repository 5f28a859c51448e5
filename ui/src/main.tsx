import "./prefetch-page"; // first, because loading the other modules takes a while
import { render } from "preact";

import { followAlertSummary } from "./api/alert-summary";
import { startLiveUpdates } from "./api/live-updates";
import { App } from "./app";
import { lazy } from "./components/lazy";
import { SaveDialogs } from "./components/save-dialogs";
import { redirectAliases } from "./shell/aliases";
import { followSession } from "./shell/session";
import { enableShortcuts } from "./shell/shortcuts";
import { enableScrollRestoration } from "./state/history-entries";
import { pathSegments } from "./state/location";
import "./style.css";

const SignInPage = lazy(async () => (await import("./pages/sign-in/page")).SignInPage);
const SAVE_DIALOGS = {
  alert: lazy(async () => (await import("./pages/rules/create-alert")).CreateAlert, { isDialog: true }),
  dashboard: lazy(async () => (await import("./pages/dashboards/add-dialog")).AddDialog, { isDialog: true }),
};

if (pathSegments.value[0] === "sign-in") {
  render(<SignInPage />, document.body);
} else {
  redirectAliases();
  startLiveUpdates();
  followAlertSummary();
  followSession();
  enableShortcuts();
  enableScrollRestoration();
  render(
    <SaveDialogs.Provider value={SAVE_DIALOGS}>
      <App />
    </SaveDialogs.Provider>,
    document.body,
  );
}
