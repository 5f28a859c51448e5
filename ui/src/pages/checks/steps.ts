/**
 * The steps of an HTTP check in a draft. `steps` lists their ids, and their keys are written as `steps.ID.url`.
 * The id of a stored step is its index.
 */
import { type Draft, FIELDS, type Field, readFields, writeFields } from "./draft";
import type { Definition } from "./types";

const SHARED_KEYS = /^(method|headers|body|expect\.(status|headers|body.*))$/;
export const STEP_FIELDS: readonly Field[] = [
  { key: "name", label: "Name of the step", placeholder: "" },
  { key: "url", label: "Path or URL", placeholder: "such as /orders/${id}" },
  ...FIELDS.filter(({ key }) => SHARED_KEYS.test(key)),
  { key: "extract", label: "Values for later steps", placeholder: "such as id: json order.id" },
];

export const stepIds = (draft: Draft): number[] => (draft["steps"] ? draft["steps"].split(",").map(Number) : []);
export const stepKey = (id: number, key: string): string => `steps.${id}.${key}`;
export const withoutStepPrefix = (key: string): string => key.replace(/^steps\.\d+\./, "");
const storedSteps = (definition: Definition): Definition[] => (definition["steps"] as Definition[] | undefined) ?? [];

export function toStepDraft(definition: Definition): Draft {
  const steps = storedSteps(definition);
  const texts = steps.flatMap((step, id) => Object.entries(readFields(step, STEP_FIELDS)).map(([key, text]) => [stepKey(id, key), text]));
  return { steps: [...steps.keys()].join(), ...Object.fromEntries(texts) };
}

/** Return the steps of a draft. Keys of stored steps that the form lacks are kept. */
export function toSteps(draft: Draft, stored: Definition = {}): Definition[] | undefined {
  const steps = stepIds(draft).map((id) => {
    const base = storedSteps(stored)[id] ?? {};
    const step = { ...base, expect: { ...base.expect } };
    const texts = Object.fromEntries(STEP_FIELDS.map(({ key }) => [key, draft[stepKey(id, key)] ?? ""]));
    writeFields(step, STEP_FIELDS, texts, readFields(base, STEP_FIELDS));
    return step;
  });
  return steps.length ? steps : undefined;
}

export function addStep(draft: Draft): Draft {
  let id = 0;
  while (stepKey(id, "name") in draft) id++;
  return { ...draft, steps: [...stepIds(draft), id].join(), [stepKey(id, "name")]: `step ${id + 1}` };
}

export function removeStep(draft: Draft, id: number): Draft {
  const ids = stepIds(draft).filter((other) => other !== id);
  return { ...draft, steps: ids.join() };
}

/** Return the key for a parameter that the server rejects, such as `steps[1].headers.accept`. */
export function findStepKey(draft: Draft, parameter: string): string | undefined {
  const [, index, key] = /^steps\[(\d+)\]\.((?:expect\.)?\w+)/.exec(parameter) ?? [];
  const id = stepIds(draft)[Number(index)];
  return id !== undefined && STEP_FIELDS.some((field) => field.key === key) ? stepKey(id, key!) : undefined;
}
