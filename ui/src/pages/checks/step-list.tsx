import type { ComponentChildren } from "preact";

import type { Draft, Field } from "./draft";
import { STEP_FIELDS, addStep, removeStep, stepIds, stepKey } from "./steps";

interface Props {
  draft: Draft;
  setDraft: (change: (last: Draft) => Draft) => void;
  field: (field: Field) => ComponentChildren;
}

/** The steps in the form of an HTTP check. */
export function StepList({ draft, setDraft, field }: Props) {
  const fields = (id: number, areExpectations: boolean) =>
    STEP_FIELDS.filter(({ key }) => key.startsWith("expect.") === areExpectations).map((stepField) =>
      field({ ...stepField, key: stepKey(id, stepField.key) }),
    );
  return (
    <>
      {stepIds(draft).map((id, index) => (
        <fieldset key={id} class="whole-row">
          <legend>Step {index + 1}</legend>
          <div class="fields">
            {fields(id, false)}
            <details class="whole-row">
              <summary>Expectations of the step</summary>
              <div class="fields">{fields(id, true)}</div>
            </details>
            <div class="whole-row">
              <button type="button" onClick={() => setDraft((last) => removeStep(last, id))}>
                Remove step
              </button>
            </div>
          </div>
        </fieldset>
      ))}
      <div class="whole-row">
        <button type="button" onClick={() => setDraft(addStep)}>
          Add step
        </button>{" "}
        <small class="quiet">Steps replace the single request, and can pass values on.</small>
      </div>
    </>
  );
}
