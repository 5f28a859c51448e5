import { useState } from "preact/hooks";

import { me } from "../../api/me";
import type { EndedSessions, Invitation, UserAnswer } from "../../api/schemas";
import { Name } from "../../components/name";
import { displayName, plural } from "../../format";
import { TextInput } from "../../components/inputs";
import { FormDialog } from "../../components/form-dialog";
import { USERS, itemPath, sendChange } from "./requests";
import { RolesField, initialRole } from "./roles-field";

interface Props {
  showInvitation: (name: string, path: string) => void;
  close: () => void;
}

export function NewUserDialog({ showInvitation, close }: Props) {
  const [name, setName] = useState("");
  const [roles, setRoles] = useState([initialRole()]);
  const submit = async () => {
    const { result, error } = await sendChange<Invitation>("POST", USERS, { name: name.trim(), roles });
    if (result) showInvitation(name.trim(), result.invitation);
    return error;
  };
  return (
    <FormDialog title="New user" action="Create and invite" submit={submit} close={close}>
      <div class="whole-row">
        <TextInput label="Name" value={name} set={setName} isRequired />
      </div>
      <RolesField roles={roles} set={setRoles} />
    </FormDialog>
  );
}

/** Changes the roles and state of a user, and offers the other actions. */
export function UserDialog({ user, showInvitation, close }: Props & { user: UserAnswer }) {
  const [roles, setRoles] = useState(user.roles);
  const [isDisabled, setDisabled] = useState(user.is_disabled);
  const [isDeleting, setDeleting] = useState(false);
  const [message, setMessage] = useState<string>();
  const path = itemPath(USERS, user.name);
  const isSelf = me.value?.name === user.name && me.value.method === "password";
  // Only changes are sent, so that the audit log has no others, and those of another admin stay.
  const changes = {
    ...(String(roles) !== String(user.roles) && { roles }),
    ...(isDisabled !== user.is_disabled && { is_disabled: isDisabled }),
  };
  const save = async () => (Object.keys(changes).length ? (await sendChange("PATCH", path, changes)).error : undefined);
  const invite = async () => {
    const { result, error } = await sendChange<Invitation>("POST", `${path}/invitation`);
    if (!result) return setMessage(error);
    showInvitation(user.name, result.invitation);
    close();
  };
  const signOut = async () => {
    const { result, error } = await sendChange<EndedSessions>("POST", `${path}/sign-out`);
    setMessage(result ? `Ended ${plural(result.sessions, "session")}.` : error);
  };
  const remove = async () => {
    const { error } = await sendChange("DELETE", path);
    if (!error) close();
    return error;
  };
  return (
    <>
      <FormDialog title={`User ${displayName(user.name)}`} action="Save" submit={save} close={close}>
        {isSelf && <p class="notice problem whole-row">This is your own account. A change can end your access.</p>}
        <RolesField roles={roles} set={setRoles} />
        <label class="checkbox whole-row">
          <input type="checkbox" checked={isDisabled} onChange={() => setDisabled(!isDisabled)} /> Disabled: cannot sign in
        </label>
        <div class="tools whole-row">
          <button type="button" title="Create a link that sets a new password" onClick={() => void invite()}>
            New invitation
          </button>
          <button type="button" onClick={() => void signOut()}>
            Sign out everywhere
          </button>
          <button type="button" class="bad" onClick={() => setDeleting(true)}>
            Delete
          </button>
          <span role="status">{message}</span>
        </div>
      </FormDialog>
      {isDeleting && (
        <FormDialog title="Delete user" action="Delete" submit={remove} close={() => setDeleting(false)}>
          <p>
            Delete <Name value={user.name} />? The sessions end at once. Tokens that the user has created stay valid.
          </p>
        </FormDialog>
      )}
    </>
  );
}
