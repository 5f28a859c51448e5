import { liveUpdates } from "../api/live-updates";
import { useDismissible } from "../components/dismiss";
import { Icon } from "../components/icon";
import { link } from "../state/location";
import { Account } from "./account";
import { AlertCounts } from "./alert-counts";
import { helpIsOpen, paletteIsOpen } from "./open-dialogs";
import { type Page, availablePages } from "./pages";
import "./sidebar.css";

/** Narrow screens show these pages in a bar, and the others in a menu. */
const MAIN_PAGES = ["", "map", "traces", "errors", "alerts"];
const isMain = ({ name }: Page) => MAIN_PAGES.includes(name);

/** Links to all pages, the command palette and the state of the connection. Small windows show only the icons. */
export function Sidebar({ currentPage }: { currentPage: Page | undefined }) {
  const { ref, isOpen, toggle, close } = useDismissible();
  const pages = availablePages.value;
  const pageLink = (page: Page) => (
    <a
      key={page.name}
      href={link(`/${page.name}`)}
      title={page.title}
      aria-current={page === currentPage ? "page" : undefined}
    >
      <Icon name={page.icon} />
      <span class="words">{page.title}</span>
      {page.name === "alerts" && <AlertCounts />}
    </a>
  );
  return (
    <nav class="rail" aria-label="Pages">
      <a class="brand" href={link("/")}>
        <img src="/icon.svg" alt="" width={20} height={20} />
        <span class="words">Spanhouse</span>
      </a>
      <button type="button" class="jump" title="Go to…" onClick={() => (paletteIsOpen.value = true)}>
        <Icon name="search" />
        <span class="words">Go to…</span> <kbd>Ctrl K</kbd>
      </button>
      {pages.filter(isMain).map(pageLink)}
      <div class="more-pages" ref={ref}>
        <button
          type="button"
          class={currentPage && !isMain(currentPage) ? "current" : ""}
          aria-expanded={isOpen}
          onClick={toggle}
        >
          <Icon name="menu" />
          More
        </button>
        <div onClick={close}>
          {pages.filter((page) => !isMain(page)).map(pageLink)}
          <Account />
        </div>
      </div>
      <div class="foot">
        <Account />
        <button type="button" title="Keyboard shortcuts" onClick={() => (helpIsOpen.value = true)}>
          <Icon name="keys" />
          <span class="words">Shortcuts</span> <kbd>?</kbd>
        </button>
        <p role="status" class={liveUpdates.value.isConnected ? "connected" : "disconnected"}>
          <span class="words">{liveUpdates.value.isConnected ? "Connected" : "Connecting…"}</span>
        </p>
      </div>
    </nav>
  );
}
