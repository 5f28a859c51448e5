import { useState } from "preact/hooks";

import { me } from "../../api/me";
import type { UserAnswer, UserList } from "../../api/schemas";
import { Badge } from "../../components/badge";
import type { Column } from "../../components/table";
import { formatTime } from "../../format";
import { absoluteUrl } from "../../state/path-prefix";
import { NamedList } from "./named-list";
import { USERS, useList } from "./requests";
import { type Secret, SecretNotice } from "./secret-notice";
import { NewUserDialog, UserDialog } from "./user-dialogs";

const describeState = (user: UserAnswer) => (user.is_disabled ? "disabled" : user.has_password ? "active" : "no password yet");

function State({ user }: { user: UserAnswer }) {
  return <Badge tone={user.is_disabled ? "unknown" : user.has_password ? "good" : "info"}>{describeState(user)}</Badge>;
}

export function UsersView() {
  const query = useList<UserList>(USERS);
  const [dialog, setDialog] = useState<UserAnswer | "new">();
  const [secret, setSecret] = useState<Secret>();
  const close = () => setDialog(undefined);
  const showInvitation = (name: string, path: string) =>
    setSecret({
      title: `Invitation for ${name}`,
      text: absoluteUrl(path),
      hint: "Whoever opens this link sets the password. It works once, within a day.",
    });
  const columns: Column<UserAnswer>[] = [
    { title: "State", width: 9.5, priority: 2, cell: (user) => <State user={user} />, sortValue: describeState },
    { title: "Changed", width: 13, priority: 3, cell: (user) => formatTime(user.changed_at) },
    {
      title: "Actions",
      width: 5.5,
      cell: (user) => (
        <button type="button" class="ghost" aria-label={`Edit ${user.name}`} onClick={() => setDialog(user)}>
          Edit
        </button>
      ),
    },
  ];
  return (
    <>
      {secret && <SecretNotice secret={secret} close={() => setSecret(undefined)} />}
      <NamedList
        caption="Users"
        query={query}
        rowsOf={(list) => list.users}
        rowKey={(user) => user.name}
        columns={columns}
        empty="Users sign in with a password. Their roles decide what they may do."
        action="New user"
        create={() => setDialog("new")}
      />
      {me.value?.provider && (
        <p class="notice">
          Users of {me.value.provider.name} are not listed. They get their roles from the option <code>group_roles</code>.
        </p>
      )}
      {dialog === "new" && <NewUserDialog {...{ showInvitation, close }} />}
      {typeof dialog === "object" && <UserDialog user={dialog} {...{ showInvitation, close }} />}
    </>
  );
}
