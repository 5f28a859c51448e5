import { useState } from "preact/hooks";

import type { LinkTemplate } from "../../api/schemas";
import { FormDialog } from "../../components/form-dialog";
import { Select, TextInput } from "../../components/inputs";

const TYPES = [
  ["frame", "Stack frames"],
  ["attribute", "An attribute"],
] as const;
const HINTS = {
  frame: { url: "https://github.com/acme/shop/blob/{revision}/{file}#L{line}", placeholders: "{file}, {line}" },
  attribute: { url: "https://admin.example.com/orders/{value}", placeholders: "{value}" },
};
const FIELDS_OF_ONE_TYPE = { attribute: "", source_root: "", file_prefix: "" };
const EMPTY: LinkTemplate = { name: "", type: "frame", url: "", service: "", ...FIELDS_OF_ONE_TYPE };

interface Props {
  saved: LinkTemplate | undefined;
  save: (template: LinkTemplate) => Promise<string | undefined>;
  close: () => void;
}

export function TemplateDialog({ saved, save, close }: Props) {
  const [draft, setDraft] = useState(saved ?? EMPTY);
  const field = (key: keyof LinkTemplate) => ({
    value: draft[key] ?? "",
    set: (value: string) => setDraft({ ...draft, [key]: value }),
  });
  const setType = (type: LinkTemplate["type"]) => setDraft({ ...draft, ...FIELDS_OF_ONE_TYPE, type });
  const hints = HINTS[draft.type];
  return (
    <FormDialog title={saved ? "Edit link" : "New link"} action="Save" submit={() => save(draft)} close={close}>
      <TextInput label="Name" {...field("name")} isRequired />
      <Select label="For" value={draft.type} set={setType} options={TYPES} />
      <div class="whole-row">
        <TextInput label="URL" placeholder={hints.url} {...field("url")} isRequired />
        <small class="quiet">{`Use ${hints.placeholders}, {revision} and attributes such as {service.name}.`}</small>
      </div>
      {draft.type === "frame" ? (
        <>
          <TextInput label="Source root to remove from paths" placeholder="/app" {...field("source_root")} />
          <TextInput label="Only files that begin with" placeholder="com/acme/" {...field("file_prefix")} />
        </>
      ) : (
        <TextInput label="Attribute key" placeholder="order.id" {...field("attribute")} isRequired />
      )}
      <TextInput label="Only for the service" {...field("service")} />
    </FormDialog>
  );
}
