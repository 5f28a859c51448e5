/** The links to all pages: a sidebar, or on phones a bar at the bottom with a sheet for the rest. */
import { signal } from "@preact/signals";
import { useState } from "preact/hooks";

import { Icon } from "../components/icon";
import { link } from "../state/location";
import { isPhone, mediaSignal } from "../state/media";
import { browserStorage } from "../state/storage";
import { tenant } from "../state/tenant";
import { AccountMenu } from "./account-menu";
import { AlertCounts } from "./alert-counts";
import { Dialog } from "../components/dialog";
import "./navigation.css";
import { helpIsOpen, paletteIsOpen } from "./open-dialogs";
import { type Page, availablePages } from "./pages";
import { isSettingsPage, settingsViews } from "./settings";
import { TenantSelect } from "./tenant-select";

/** The names of pages by the label of their group. */
const GROUPS = {
  "": ["", "incidents", "insights"],
  Explore: ["services", "map", "traces", "logs", "errors", "explain", "metric", "dashboards"],
  Infrastructure: ["databases", "queues", "network"],
  Monitor: ["rules", "slos", "checks", "report"],
};
const BAR_PAGES = ["", "incidents", "services", "map", "traces", "errors"];

const STORAGE_KEY = "sidebar";
const isWindowNarrow = mediaSignal("(max-width: 1200px)");
/** "collapsed" or "expanded". Until the user decides, the width of the window does. */
const preference = signal(browserStorage.getItem(STORAGE_KEY));

interface Props {
  currentPage: Page | undefined;
}

export function Navigation(props: Props) {
  return isPhone.value ? <BottomBar {...props} /> : <Sidebar {...props} />;
}

function Sidebar({ currentPage }: Props) {
  const isCollapsed = preference.value ? preference.value === "collapsed" : isWindowNarrow.value;
  const toggleLabel = `${isCollapsed ? "Expand" : "Collapse"} the sidebar`;
  const toggle = () => browserStorage.setItem(STORAGE_KEY, (preference.value = isCollapsed ? "expanded" : "collapsed"));
  return (
    <nav class={isCollapsed ? "sidebar collapsed" : "sidebar"} aria-label="Pages">
      <div class="sidebar-top">
        <a class="brand" href={link("/")}>
          <img src="/icon.svg" alt="" width={20} height={20} />
          <span class="words">Spanhouse</span>
        </a>
        <button type="button" class="ghost" aria-label={toggleLabel} title={toggleLabel} onClick={toggle}>
          <Icon name="sidebar" />
        </button>
      </div>
      {isCollapsed ? (
        tenant && (
          <button type="button" class="nav-item" aria-label={`Tenant: ${tenant}`} title={`Tenant: ${tenant}`} onClick={toggle}>
            <Icon name="tenant" />
          </button>
        )
      ) : (
        <TenantSelect />
      )}
      <SearchButton />
      <AllPages currentPage={currentPage} />
    </nav>
  );
}

function BottomBar({ currentPage }: Props) {
  const [isOpen, setOpen] = useState(false);
  const close = () => setOpen(false);
  return (
    <nav class="bottom-bar" aria-label="Pages">
      <PageLinks names={BAR_PAGES} currentPage={currentPage} />
      <button
        type="button"
        class={currentPage && !BAR_PAGES.includes(currentPage.name) ? "nav-item current" : "nav-item"}
        aria-haspopup="dialog"
        onClick={() => setOpen(true)}
      >
        <Icon name="menu" /> More
      </button>
      {isOpen && (
        <Dialog title="All pages" class="sheet" close={close}>
          <div onClick={({ target }) => (target as Element).closest("a, .nav-item:not([aria-expanded]), .menu-items button") && close()}>
            <header>
              <SearchButton />
              <button type="button" class="ghost" aria-label="Close" onClick={close}>
                <Icon name="close" />
              </button>
            </header>
            <TenantSelect />
            <AllPages currentPage={currentPage} />
          </div>
        </Dialog>
      )}
    </nav>
  );
}

function SearchButton() {
  return (
    <button type="button" class="nav-item jump" title="Search" onClick={() => (paletteIsOpen.value = true)}>
      <Icon name="search" />
      <span class="words">Search</span> <kbd>Ctrl K</kbd>
    </button>
  );
}

function AllPages({ currentPage }: Props) {
  return (
    <>
      {Object.entries(GROUPS).map(([label, names]) => (
        <div key={label} class="nav-group">
          {label && <span class="nav-label words">{label}</span>}
          <PageLinks names={names} currentPage={currentPage} />
        </div>
      ))}
      <div class="nav-group foot">
        <PageLinks names={["start"]} currentPage={currentPage} />
        <a
          class="nav-item"
          href={settingsViews()[0]!.href}
          title="Settings"
          aria-current={isSettingsPage(currentPage) ? "page" : undefined}
        >
          <Icon name="settings" />
          <span class="words">Settings</span>
        </a>
        <button type="button" class="nav-item" title="Help" onClick={() => (helpIsOpen.value = true)}>
          <Icon name="help" />
          <span class="words">Help</span>
        </button>
        <AccountMenu />
      </div>
    </>
  );
}

function PageLinks({ names, currentPage }: Props & { names: readonly string[] }) {
  const pages = names.flatMap((name) => availablePages.value.filter((page) => page.name === name));
  return pages.map((page) => (
    <a
      key={page.name}
      class="nav-item"
      href={link(`/${page.name}`)}
      title={page.title}
      aria-current={page === currentPage ? "page" : undefined}
    >
      <Icon name={page.icon} />
      <span class="words">{page.title}</span>
      {page.name === "incidents" && <AlertCounts />}
    </a>
  ));
}
