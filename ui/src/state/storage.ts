/** The storages of the browser. One that blocks cookies denies them, and values then last until the next reload. */
type Items = Pick<Storage, "getItem" | "setItem" | "removeItem">;

/** Shared by all tabs, and kept when they close. */
export const browserStorage = openStorage("localStorage");
export const tabStorage = openStorage("sessionStorage");

export function survivesReload(storage: Items): boolean {
  return storage instanceof Storage;
}

function openStorage(name: "localStorage" | "sessionStorage"): Items {
  try {
    return window[name] ?? createMemoryStorage();
  } catch {
    return createMemoryStorage();
  }
}

function createMemoryStorage(): Items {
  const items = new Map<string, string>();
  return {
    getItem: (key) => items.get(key) ?? null,
    setItem: (key, value) => items.set(key, value),
    removeItem: (key) => items.delete(key),
  };
}
