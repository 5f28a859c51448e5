import { useState } from "preact/hooks";

import type { TokenAnswer, TokenList, TokenSecret } from "../../api/schemas";
import { Name } from "../../components/name";
import type { Column } from "../../components/table";
import { formatTime } from "../../format";
import { Select, TextInput } from "../../components/inputs";
import { FormDialog } from "../../components/form-dialog";
import { NamedList } from "./named-list";
import { TOKENS, itemPath, sendChange, useList } from "./requests";
import { RolesField, initialRole } from "./roles-field";
import { type Secret, SecretNotice } from "./secret-notice";

const LIFETIMES = [
  ["7d", "In 7 days"],
  ["30d", "In 30 days"],
  ["90d", "In 90 days"],
  ["365d", "In a year"],
  ["", "Never"],
] as const;

export function TokensView() {
  const query = useList<TokenList>(TOKENS);
  const [dialog, setDialog] = useState<TokenAnswer | "new">();
  const [secret, setSecret] = useState<Secret>();
  const close = () => setDialog(undefined);
  const columns: Column<TokenAnswer>[] = [
    { title: "Expires", width: 14, priority: 2, cell: (token) => <Expiry at={token.expires_at} /> },
    { title: "Last used", width: 13, priority: 3, cell: ({ last_used }) => (last_used ? formatTime(last_used) : "never") },
    { title: "Created by", width: 12, priority: 4, cell: (token) => <Name value={token.created_by} /> },
    {
      title: "Actions",
      width: 7,
      cell: (token) => (
        <button type="button" class="ghost" aria-label={`Revoke ${token.name}`} onClick={() => setDialog(token)}>
          Revoke
        </button>
      ),
    },
  ];
  return (
    <>
      {secret && <SecretNotice secret={secret} close={() => setSecret(undefined)} />}
      <NamedList
        caption="Tokens"
        query={query}
        rowsOf={(list) => list.tokens}
        rowKey={(token) => `${token.created_at} ${token.name}`}
        columns={columns}
        empty="Grafana, scripts, senders and screens on the wall use them instead of a password."
        action="New token"
        create={() => setDialog("new")}
      />
      {dialog === "new" && <NewTokenDialog showSecret={setSecret} close={close} />}
      {typeof dialog === "object" && (
        <FormDialog
          title="Revoke token"
          action="Revoke"
          submit={async () => (await sendChange("DELETE", itemPath(TOKENS, dialog.name))).error}
          close={close}
        >
          <p>
            Revoke <Name value={dialog.name} />? Programs that use it lose their access within five seconds.
          </p>
        </FormDialog>
      )}
    </>
  );
}

function Expiry({ at }: { at: string | null }) {
  if (at === null) return <>never</>;
  return Number(at) / 1e6 > Date.now() ? <>{formatTime(at)}</> : <span class="bad" title={formatTime(at)}>expired</span>;
}

function NewTokenDialog({ showSecret, close }: { showSecret: (secret: Secret) => void; close: () => void }) {
  const [name, setName] = useState("");
  const [roles, setRoles] = useState([initialRole()]);
  const [expires, setExpires] = useState<string>("365d");
  const submit = async () => {
    const body = { name: name.trim(), roles, ...(expires && { expires }) };
    const { result, error } = await sendChange<TokenSecret>("POST", TOKENS, body);
    const hint = "Programs send it in the header “Authorization: Bearer TOKEN”.";
    if (result) showSecret({ title: `Token ${body.name}`, text: result.token, hint });
    return error;
  };
  return (
    <FormDialog title="New token" action="Create" submit={submit} close={close}>
      <TextInput label="Name" placeholder="grafana" value={name} set={setName} isRequired />
      <Select label="Expires" value={expires} set={setExpires} options={LIFETIMES} />
      <RolesField roles={roles} set={setRoles} />
    </FormDialog>
  );
}
