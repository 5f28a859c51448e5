import { useState } from "preact/hooks";

import { sendJson } from "../../api/client";
import { describeRequirement, isDenied } from "../../api/me";
import { useQuery } from "../../api/query";
import type { LinkTemplate, LinkTemplates } from "../../api/schemas";
import { EmptyState } from "../../components/empty-state";
import { FormDialog } from "../../components/form-dialog";
import { Icon } from "../../components/icon";
import { Name } from "../../components/name";
import { QueryContent } from "../../components/query-content";
import { type Column, Table } from "../../components/table";
import { invalidateTemplates, TEMPLATES_PATH } from "../../links/templates";
import { PageActions } from "../../shell/slots";
import { TemplateDialog } from "./template-dialog";

export function LinksPage() {
  const [reloads, setReloads] = useState(0);
  const query = useQuery<LinkTemplates>(TEMPLATES_PATH, {}, { refetchOnUpdate: false, revision: String(reloads) });
  if (isDenied("change_links")) return <p class="notice">{describeRequirement("change links", "admin")}</p>;
  const reload = () => setReloads(reloads + 1);
  // With the key, a dialog cannot apply its index to another revision of the list.
  return (
    <QueryContent query={query}>
      {(list) => <TemplateList key={list.revision} {...list} reload={reload} />}
    </QueryContent>
  );
}

function TemplateList({ templates, revision, reload }: LinkTemplates & { reload: () => void }) {
  const [dialog, setDialog] = useState<{ action: "Edit" | "Delete"; index: number }>();
  const close = () => {
    setDialog(undefined);
    invalidateTemplates();
    reload();
  };
  const replace = async (index: number, ...replacement: LinkTemplate[]) => {
    const body = { revision, templates: templates.toSpliced(index, 1, ...replacement) };
    const { error } = await sendJson("PUT", TEMPLATES_PATH, body);
    return error?.replace(/^templates\[\d+\](\.|: )/, ""); // the dialog shows only one template
  };
  const buttons = (row: LinkTemplate) =>
    (["Edit", "Delete"] as const).map((action) => (
      <button
        key={action}
        type="button"
        class="ghost"
        aria-label={`${action} ${row.name}`}
        onClick={() => setDialog({ action, index: templates.indexOf(row) })}
      >
        {action}
      </button>
    ));
  const columns: Column<LinkTemplate>[] = [
    { title: "Name", width: 10, cell: ({ name }) => <Name value={name} /> },
    { title: "For", width: 12, priority: 2, cell: ({ attribute }) => <Name value={attribute || "stack frames"} /> },
    { title: "Service", width: 10, priority: 3, cell: ({ service }) => <Name value={service || "all"} /> },
    { title: "URL", width: "auto", priority: 2, cell: ({ url }) => <Name value={url} /> },
    { title: "Actions", width: 10, cell: buttons },
  ];
  return (
    <>
      <PageActions>
        <button type="button" class="main" onClick={() => setDialog({ action: "Edit", index: templates.length })}>
          <Icon name="plus" /> New link
        </button>
      </PageActions>
      {templates.length > 0 ? (
        <Table caption="Links" columns={columns} rows={templates} rowKey={(row) => String(templates.indexOf(row))} />
      ) : (
        <EmptyState icon="external" title="No links yet">
          Links open a stack frame in your repository, or the value of an attribute in another tool.
        </EmptyState>
      )}
      {dialog?.action === "Edit" && (
        <TemplateDialog saved={templates[dialog.index]} save={(draft) => replace(dialog.index, draft)} close={close} />
      )}
      {dialog?.action === "Delete" && (
        <FormDialog title="Delete link" action="Delete" submit={() => replace(dialog.index)} close={close}>
          <p>Delete the link “{templates[dialog.index]?.name}”?</p>
        </FormDialog>
      )}
    </>
  );
}
