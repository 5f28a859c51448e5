import { Icon } from "../../components/icon";
import { Menu } from "../../components/menu";

interface Props {
  /** The name of the panel or the dashboard. */
  subject: string;
  notes: readonly string[];
  /** Undefined if the dashboard is read-only. */
  dismiss: (() => void) | undefined;
}

/** A mark that opens the list of what an import has left out or changed. */
export function ImportNotes({ subject, notes, dismiss }: Props) {
  if (notes.length === 0) return null;
  return (
    <Menu label={`Import notes of ${subject}`} button={<Icon name="errors" />} class="ghost" isForm>
      <ul class="import-notes" tabIndex={0}>
        {notes.map((note) => (
          <li key={note}>{note}</li>
        ))}
      </ul>
      {dismiss && (
        <button type="button" onClick={dismiss}>
          Dismiss
        </button>
      )}
    </Menu>
  );
}
