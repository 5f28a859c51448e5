/** The frame of every page: sidebar, header with time range, and the page itself. */
import { damageMessage, historyStart, liveUpdates } from "./api/live-updates";
import { isDenied } from "./api/me";
import { Badge } from "./components/badge";
import { EmptyState } from "./components/empty-state";
import { lazy } from "./components/lazy";
import { Name } from "./components/name";
import { Tabs } from "./components/tabs";
import { Toast } from "./components/toast";
import { displayName, formatTime } from "./format";
import { isTraceFilePage } from "./pages/trace-file/open-file";
import { Palette } from "./shell/command-palette";
import { Header } from "./shell/header";
import { Navigation } from "./shell/navigation";
import { NoAccess } from "./shell/no-access";
import { helpIsOpen, paletteIsOpen, passwordDialogIsOpen } from "./shell/open-dialogs";
import { type Page, availablePages } from "./shell/pages";
import { isSettingsPage, settingsViews } from "./shell/settings";
import "./shell/shell.css";
import { handleLinkClick, link, parameter, pathSegments } from "./state/location";
import { contentTitle } from "./state/title";

const ServicePage = lazy(async () => (await import("./pages/service/page")).ServicePage);
const ShortcutHelp = lazy(async () => (await import("./shell/shortcut-help")).ShortcutHelp, { isDialog: true });
const PasswordDialog = lazy(async () => (await import("./pages/sign-in/password-dialog")).PasswordDialog, {
  isDialog: true,
});

export function App() {
  const [name = "", ...rest] = pathSegments.value;
  const service = name === "services" ? rest.join("/") : "";
  const page = service ? findPage("services", 0) : findPage(name, rest.length);
  const item = service || (page?.itemParameter && parameter(page.itemParameter));
  const settings = isSettingsPage(page) ? settingsViews() : undefined;
  const pageTitle = settings?.find((view) => view.isCurrent)?.title ?? page?.title;
  const title = item ? displayName(item) : ((rest.length ? page?.itemTitle : pageTitle) ?? "Not found");
  const heading = item || (rest.length && !page?.showsOwnTitle ? contentTitle.value : "");
  const isRefused = isDenied("read") && name !== "access";
  document.title = [contentTitle.value, title, "Spanhouse"].filter(Boolean).join(" · ");
  return (
    <div class="app" onClick={handleLinkClick}>
      <a class="skip" href="#main">
        Skip to content
      </a>
      <Navigation currentPage={page} />
      <main id="main" tabIndex={-1}>
        <Header
          parent={rest.length || item ? page : undefined}
          showsControls={page !== undefined && !isRefused && !isTraceFilePage()}
          isSettings={settings !== undefined}
        >
          {heading ? <Name value={heading} /> : title}
        </Header>
        {historyStart.value && (
          <p class="notice history" role="status">
            Data is moving to a ClickHouse server. Results before {formatTime(historyStart.value)} are not complete yet.
          </p>
        )}
        {damageMessage.value && (
          <p class="notice problem" role="alert">
            {damageMessage.value} {name !== "status" && <a href={link("/status")}>Show the damage</a>}
          </p>
        )}
        {settings && <Tabs label="Settings" tabs={settings} />}
        {isRefused ? <NoAccess /> : service ? <ServicePage /> : page ? <page.component /> : <NotFound />}
      </main>
      {paletteIsOpen.value && <Palette />}
      {helpIsOpen.value && <ShortcutHelp page={page} />}
      {passwordDialogIsOpen.value && <PasswordDialog />}
      <Toast />
      {/* Without a role, the stream is refused. That is no problem of the connection. */}
      {!isRefused && <Connection />}
    </div>
  );
}

/** Return the page for a path. `depth`: the number of segments after its name. */
function findPage(name: string, depth: number): Page | undefined {
  return availablePages.value.find((page) => page.name === name && depth <= (page.itemTitle ? 1 : 0));
}

function Connection() {
  return (
    <div class="connection" role="status">
      {liveUpdates.value.isConnected ? <span class="visually-hidden">Connected</span> : <Badge tone="warning">Connecting…</Badge>}
    </div>
  );
}

function NotFound() {
  return (
    <EmptyState
      icon="search"
      title="This page does not exist"
      action={
        <a class="button" href={link("/")}>
          Go to the overview
        </a>
      }
    >
      Check the address, or press Ctrl K to search.
    </EmptyState>
  );
}
