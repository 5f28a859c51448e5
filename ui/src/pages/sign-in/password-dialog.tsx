import { me } from "../../api/me";
import { passwordDialogIsOpen } from "../../shell/open-dialogs";
import { changePassword } from "../../shell/session";
import { FormDialog } from "../../components/form-dialog";
import { NameField, NewPasswordField, PlainHttpWarning, SecretField, readForm } from "./fields";

export function PasswordDialog() {
  const { name, is_encrypted } = me.value!;
  const submit = (form: HTMLFormElement) => {
    const { current = "", password = "" } = readForm(form);
    return changePassword(current, password);
  };
  return (
    <FormDialog title="Change password" action="Save" submit={submit} close={() => (passwordDialogIsOpen.value = false)}>
      {!is_encrypted && <PlainHttpWarning />}
      <NameField known={name} />
      <SecretField label="Current password" name="current" autocomplete="current-password" hasFocus />
      <NewPasswordField />
      <p class="quiet whole-row">This signs you out on all other devices.</p>
    </FormDialog>
  );
}
