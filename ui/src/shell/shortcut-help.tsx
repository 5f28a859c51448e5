import { Icon } from "../components/icon";
import { ManualLink } from "../components/manual-link";
import { link } from "../state/location";
import { Dialog } from "../components/dialog";
import { areShortcutsEnabled, setShortcutsEnabled } from "./shortcuts";
import { helpIsOpen } from "./open-dialogs";
import { type Page, availablePages } from "./pages";

const GLOBAL_KEYS = [
  [["/"], "Focus the filter"],
  [["Ctrl K"], "Search, or run an action"],
  [["?"], "Show this help"],
] as const;
const TABLE_KEYS = [
  [["j", "k"], "Next and previous row"],
  [["Enter"], "Open the row"],
] as const;
const TRACE_KEYS = [
  [["j", "k"], "Next and previous span"],
  [["←", "→"], "Collapse and expand"],
  [["e"], "Next error"],
  [["c"], "Show the critical path"],
  [["w", "s"], "Zoom in and out"],
  [["a", "d"], "Move earlier and later"],
  [["y"], "Copy a link to this view"],
] as const;
const MAP_KEYS = [
  [["← ↑ ↓ →"], "Move between nodes"],
  [["Enter"], "Select the node"],
  [["+", "−", "0"], "Zoom in, zoom out, show all"],
] as const;

/** A dialog with the sources of help and all keyboard shortcuts. */
export function ShortcutHelp({ page }: { page: Page | undefined }) {
  const close = () => (helpIsOpen.value = false);
  const pageKeys = availablePages.value.map(({ shortcut, title }) => [["g", shortcut], title] as const);
  return (
    <Dialog title="Help" class="help" close={close}>
      <header>
        <h2>Help</h2>
        <button type="button" class="ghost" aria-label="Close" onClick={close}>
          <Icon name="close" />
        </button>
      </header>
      <p>
        {page && (
          <>
            <ManualLink to={page.manual}>Read about this page: {page.title}</ManualLink> ·{" "}
          </>
        )}
        <ManualLink to="docs/README.md">Search the manual</ManualLink>
      </p>
      <p>
        <a href={link("/start")} onClick={close}>
          Add data
        </a>{" "}
        shows how to connect a service, and <a href="/openapi.json">openapi.json</a> describes the API.
      </p>
      <div class="columns">
        <KeyList title="Go to" keys={pageKeys} />
        <div>
          <KeyList title="On all pages" keys={GLOBAL_KEYS} />
          <KeyList title="In a trace" keys={TRACE_KEYS} />
          <KeyList title="In a table" keys={TABLE_KEYS} />
          <KeyList title="On the map" keys={MAP_KEYS} />
        </div>
      </div>
      <label>
        <input
          type="checkbox"
          checked={areShortcutsEnabled.value}
          onChange={(event) => setShortcutsEnabled(event.currentTarget.checked)}
        />{" "}
        Enable single-letter shortcuts
      </label>
    </Dialog>
  );
}

function KeyList({ title, keys }: { title: string; keys: readonly (readonly [readonly string[], string])[] }) {
  return (
    <section>
      <h3>{title}</h3>
      <dl>
        {keys.map(([names, description]) => (
          <div key={description}>
            <dt>
              {names.map((name) => (
                <kbd key={name}>{name}</kbd>
              ))}
            </dt>
            <dd>{description}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
