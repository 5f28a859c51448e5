import { expect, test } from "vitest";

import { draftType, suggestName, toDefinition, toDraft } from "./draft";
import { addStep, findStepKey, removeStep, toStepDraft, toSteps } from "./steps";

test.each([
  ["https://shop.example:8443", "http"],
  ["shop.example/health", "http"],
  ["db.example:5432", "tcp"],
  ["[::1]:22", "tcp"],
  [" 10.0.0.1 ", "ping"],
  ["2001:db8::1", "ping"],
])("%s is a check of the type %s", (target, type) => {
  expect(draftType({ target })).toBe(type);
});

test("a host alone becomes a URL", () => {
  expect(toDefinition({ target: "shop.example" })).toEqual({ http: "https://shop.example", expect: {} });
});

test("a suggested name is unused and has no secrets", () => {
  expect(suggestName("https://me:secret@shop.example?token=1", ["shop.example"])).toBe("shop.example-2");
});

const STORED = { http: "https://a", verify: false, locations: ["a, b"], paused: true, expect: { status: ["200"] } };

test("an edit keeps the keys that it does not change", () => {
  const draft = { ...toDraft(STORED), "expect.status": "", headers: "Link:http://b\n\n" };
  expect(toDefinition(draft, STORED)).toEqual({ ...STORED, expect: {}, headers: { Link: "http://b" } });
});

test("a change of the type drops the keys of the previous type", () => {
  const draft = { ...toDraft(STORED), type: "ping", target: "a", locations: "eu" };
  expect(toDefinition(draft, STORED)).toEqual({ ping: "a", locations: "eu", paused: true, expect: {} });
});

test("steps keep their keys when another is removed", () => {
  const order = { name: "b", follow_redirects: false, extract: { id: "regex a:(.)" }, expect: { headers: ["a exists"] } };
  const stored = { http: "https://a", steps: [{ name: "a" }, order] };
  const draft = addStep(removeStep(toStepDraft(stored), 0));
  expect(toSteps(draft, stored)).toEqual([order, { name: "step 3", expect: {} }]);
  expect(findStepKey(draft, "steps[0].expect.headers[0]")).toBe("steps.1.expect.headers");
});

test("each condition for JSON has a line", () => {
  const definition = { http: "https://a", expect: { body_json: ["a == [1, 2]", "b < 3"] } };
  expect(toDefinition(toDraft(definition))).toEqual(definition);
});

test("a schedule is a heartbeat, without the keys of other types", () => {
  for (const target of ["15m", "1h30m", "@daily", "*/5 * * * *", "30 2 * * MON"]) expect(draftType({ target })).toBe("heartbeat");
  for (const target of ["daily", "02:30", "*:0/15", "*-*-* 02:30:00", "Mon..Fri 9:00"]) expect(draftType({ target })).toBe("heartbeat");
  for (const target of ["daily.example", "monitor"]) expect(draftType({ target })).toBe("http");
  const definition = toDefinition({ target: "1h", interval: "5s", grace: "5m", public: "true" });
  expect(definition).toEqual({ heartbeat: "1h", grace: "5m", public: true, expect: {} });
  expect(toDefinition({ ...toDraft(definition), public: "" }, definition)["public"]).toBeUndefined();
});
