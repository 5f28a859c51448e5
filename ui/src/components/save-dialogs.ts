import { type ComponentType, createContext } from "preact";

import type { PanelDraft } from "../api/types";

type SaveDialog = ComponentType<{ panel: PanelDraft; close: () => void }>;

/** The dialogs that save a chart. They belong to pages, which show charts themselves, so the app provides them. */
export const SaveDialogs = createContext<Partial<Record<"alert" | "dashboard", SaveDialog>>>({});
