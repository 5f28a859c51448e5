import { beforeEach, expect, test, vi } from "vitest";

import { actionOf } from "./trace-shortcuts";

const shell = vi.hoisted(() => ({ areShortcutsEnabled: { value: true }, isAfterG: vi.fn(() => false) }));
vi.mock("../../shell/shortcuts", () => shell);

/** The actions of keys that are pressed outside of the list of spans. */
function actions(...keys: string[]) {
  const target = { closest: () => null };
  return keys.map((key) => actionOf({ key, target } as unknown as KeyboardEvent));
}

beforeEach(() => {
  shell.areShortcutsEnabled.value = true;
  shell.isAfterG.mockReturnValue(false);
});

test("letters trigger actions", () => {
  expect(actions("s", "e", "Escape", "g", "ArrowDown")).toEqual([
    "zoom out",
    "next error",
    "close panel",
    undefined,
    undefined,
  ]);
});

test("disabled letters do nothing, Escape still works", () => {
  shell.areShortcutsEnabled.value = false;
  expect(actions("s", "e", "Escape")).toEqual([undefined, undefined, "close panel"]);
});

test("a letter after g does nothing, because it selects a page", () => {
  shell.isAfterG.mockReturnValue(true);
  expect(actions("s", "e", "Escape")).toEqual([undefined, undefined, "close panel"]);
});
