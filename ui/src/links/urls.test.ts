import { expect, test } from "vitest";

import type { LinkTemplate } from "../api/schemas";
import { findFrame } from "./frames";
import { attributeLinks, frameLink, type Values } from "./urls";

const SITE = "https://git.example/";
const RESOURCE = { "service.name": "shop", "service.version": "v1" };

function template(path: string, more: Partial<LinkTemplate> = {}): LinkTemplate {
  return {
    name: "Source",
    type: "frame",
    url: SITE + path,
    service: "",
    attribute: "",
    source_root: "",
    file_prefix: "",
    ...more,
  };
}

test.each([
  ['  File "/app/my shop.py", line 46, in pay', "my%20shop.py#46"],
  ["\tat app//com.acme.Cart$Item.<init>(Cart.java:12) ~[app.jar:1]", "com/acme/Cart.java#12"],
  ["   at Shop.Cart.Add(Int32 id) in /app/Cart.cs:line 7", "Cart.cs#7"],
  ["    at async Cart.add (file:///app/(shop)/cart.js:3:14)", "(shop)/cart.js#3"],
  ["    at file:///app/my%20caf%C3%A9.mjs:1:7", "my%20caf%C3%A9.mjs#1"],
  ["    at file:///app/cart.mjs?version=2:1:7", "cart.mjs#1"],
  ["    at file:///app/100%.mjs:1:7", "100%25.mjs#1"],
  ["    at file:///app/%2E%2E/cart.mjs:1:7", undefined],
  ["    at /app/a%20b.js:1:7", "a%2520b.js#1"],
  ["    at /app/cart.js:3:14", "cart.js#3"],
  ["\t/app/cart/add.go:21 +0x1d", "cart/add.go#21"],
  ["\tfrom /app/cart.rb:5:in 'add'", "cart.rb#5"],
  ['  File "/app/.venv/lib/site-packages/flask/app.py", line 1, in run', undefined],
  ['  File "/application/shop.py", line 1, in run', undefined],
  ['  File "/app/../shop.py", line 1, in run', undefined],
  ["\tat java.base/java.lang.Thread.run(Thread.java:833)", undefined],
  ["    at run (node:internal/timers:5:7)", undefined],
  ["Error: cannot reach db.example:5432", undefined],
])("the line %s links to %s", (line, path) => {
  const frame = findFrame(line);
  const link = frame && frameLink([template("{file}#{line}", { source_root: "/app" })], frame, RESOURCE);
  expect(link?.url).toBe(path && SITE + path);
});

test.each(["C:\\app\\cart.js", "file:///C:/app/cart.js"])("%s is below a source root of Windows", (file) => {
  const link = frameLink([template("{file}", { source_root: "C:\\app" })], { file, line: "1" }, RESOURCE);
  expect(link?.url).toBe(`${SITE}cart.js`);
});

test.each<[string, Values, string]>([
  ["a.py", RESOURCE, "v1/a.py"],
  ["a.py", { ...RESOURCE, "vcs.ref.head.revision": "1a2b" }, "1a2b/a.py"],
  ["a.py", {}, "main/a.py"],
  ["lib\\a.py", RESOURCE, "shared/lib/a.py"],
  ["lib/a.py", { "service.name": "mail" }, "mail/lib/a.py"],
])("the most specific template with all values links %s of %o", (file, values, path) => {
  const templates = [
    template("{revision}/{file}"),
    template("main/{file}"),
    template("shared/{file}", { file_prefix: "lib/" }),
    template("mail/{file}", { service: "mail" }),
  ];
  expect(frameLink(templates, { file, line: "1" }, values)?.url).toBe(SITE + path);
});

test.each([
  ["a/b?c=$&#{revision}", "a%2Fb%3Fc%3D%24%26%23%7Brevision%7D"],
  [0, "0"],
  ["..", undefined],
  ["", undefined],
])("the value %s stays text", (value, path) => {
  const [link] = attributeLinks([template("{value}", { type: "attribute", attribute: "id" })], "id", { id: value });
  expect(link?.url).toBe(path && SITE + path);
});
