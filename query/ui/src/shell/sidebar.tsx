import { liveUpdates } from "../api/live-updates";
import { Icon } from "../components/icon";
import { link } from "../state/location";
import { AlertCounts } from "./alert-counts";
import { helpIsOpen, paletteIsOpen } from "./open-dialogs";
import { type Page, availablePages } from "./pages";

/** Links to all pages, the command palette and the state of the connection. Small windows show only the icons. */
export function Sidebar({ currentPage }: { currentPage: Page | undefined }) {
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
      {availablePages.value.map((page) => (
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
      ))}
      <div class="foot">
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
