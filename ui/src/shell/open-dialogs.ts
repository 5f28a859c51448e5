/** The dialogs that are open. */
import { signal } from "@preact/signals";

export const paletteIsOpen = signal(false);
export const helpIsOpen = signal(false);
export const passwordDialogIsOpen = signal(false);
