import { expect, test } from "vitest";

import { renderApiPages } from "./api-pages.js";

const reference = (name) => ({ $ref: `#/components/schemas/${name}` });
const answer = (name) => ({ 200: { content: { "application/json": { schema: reference(name) } } } });
const limit = { name: "limit", in: "query", description: "At most *this* | many.", schema: { maximum: 1000 } };
const DOCUMENT = {
  tags: [{ name: "Service map" }, { name: "Traces" }],
  paths: {
    "/edges": { get: { tags: ["Service map"], summary: "Edges", parameters: [limit], responses: answer("Edges") } },
    "/traces": { get: { tags: ["Traces"], summary: "Traces", parameters: [], responses: answer("Meta") } },
  },
  components: {
    schemas: {
      Edges: { properties: { meta: { anyOf: [reference("Meta"), { type: "null" }] } }, required: ["meta"] },
      Meta: { type: "array", items: { type: ["string", "null"] } },
    },
  },
};

test("a page has its operations with their examples, and the schemas that no earlier page has", () => {
  const [map, traces] = renderApiPages(DOCUMENT, { "GET /edges": ["```sh", "curl", "```"] }).values();

  expect(map).toContain("## GET /edges\n\nEdges. It needs no role.\n\n```sh\ncurl\n```");
  expect(map).toContain("| `limit` | any (at most 1,000) |  | At most \\*this\\* \\| many. |");
  expect(map).toContain("| `meta` | [Meta](#meta) or null | required |  |");
  expect(map).toContain("### Meta\n\nType: list of (string or null).");
  expect(traces).toMatch(/Response: \[Meta\]\(service-map\.md#meta\)\.\n$/);
});
