import { expect, test, vi } from "vitest";

import { createAutosave } from "./autosave";
import type { StoredDashboard } from "./types";

vi.mock("../../state/location", async () => ({
  pathSegments: (await import("@preact/signals")).signal([]),
  parameter: () => "",
}));
vi.mock("../../api/query", () => ({}));

/** Serve one dashboard as the service does. */
function serve() {
  const server = {
    stored: { id: "a", revision: 1, dashboard: { name: "first" } } as StoredDashboard,
    losesResponses: false,
  };
  vi.stubGlobal("fetch", async (url: string, { method, body }: RequestInit) => {
    if (method === "PUT") {
      const [revision, dashboard] = [Number(url.split("revision=")[1]), JSON.parse(String(body))];
      const isRepeated = revision === server.stored.revision - 1 && dashboard.name === server.stored.dashboard.name;
      if (revision === server.stored.revision) server.stored = { ...server.stored, revision: revision + 1, dashboard };
      else if (!isRepeated) return Response.json({ detail: "someone else" }, { status: 409 });
    }
    if (server.losesResponses) throw new TypeError("connection reset");
    return Response.json(server.stored);
  });
  return { server, autosave: createAutosave(server.stored) };
}

test("changes after lost responses are saved without a conflict", async () => {
  const { server, autosave } = serve();
  server.losesResponses = true;
  await autosave.change({ name: "second" });
  await autosave.change({ name: "third" });
  expect([autosave.error.value !== "", autosave.hasConflict.value]).toEqual([true, false]);

  server.losesResponses = false;
  await autosave.change({});
  expect([autosave.error.value, server.stored.dashboard.name]).toEqual(["", "third"]);
});

test("after a conflict, a user can replace the changes of others", async () => {
  const { server, autosave } = serve();
  server.stored = { ...server.stored, revision: 5 };
  await autosave.change({ name: "mine" });
  expect(autosave.hasConflict.value).toBe(true);

  await autosave.overwrite();
  expect([autosave.error.value, server.stored.dashboard.name]).toEqual(["", "mine"]);
});
