import { me } from "../api/me";

/** Recommends a key where secrets are stored, unless the server has one. */
export function EncryptionNotice() {
  if (!me.value?.should_encrypt_secrets) return null;
  return (
    <p class="notice">
      Secrets are stored as plain text, also in backups. To encrypt them, start Spanhouse with the option <code>secrets_key_file</code>.
    </p>
  );
}
