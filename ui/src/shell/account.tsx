import { useState } from "preact/hooks";

import { canSignIn, user } from "../api/me";
import { Icon } from "../components/icon";
import { Name } from "../components/name";
import "./account.css";
import { passwordDialogIsOpen } from "./open-dialogs";
import { signInUrl, signOut } from "./session";

/** A proxy or a certificate identifies each request anew, so there is no session to end. */
const METHODS_WITH_SESSION = ["password", "provider", "token"];

/** The name of the user with the actions of the account, or a link to sign in. Empty where nobody can sign in. */
export function Account() {
  const [error, setError] = useState<string>();
  if (canSignIn.value) {
    return (
      <div class="account">
        <a href={signInUrl()} title="Sign in">
          <Icon name="user" />
          <span class="words">Sign in</span>
        </a>
      </div>
    );
  }
  if (!user.value) return null;
  const { name, method, roles } = user.value;
  const handleSignOut = (event: Event) => {
    event.stopPropagation(); // the menu of a phone stays open for the error
    void signOut().then(setError);
  };
  return (
    <div class="account" role="group" aria-label="Account">
      <div class="user-name" title={`${name}: ${roles.join(", ") || "no role"}`}>
        <Icon name="user" />
        <span class="words">
          <Name value={name} />
        </span>
      </div>
      {method === "password" && (
        <button type="button" title="Change password" onClick={() => (passwordDialogIsOpen.value = true)}>
          <Icon name="key" />
          <span class="words">Change password</span>
        </button>
      )}
      {METHODS_WITH_SESSION.includes(method) && (
        <button type="button" title="Sign out" onClick={handleSignOut}>
          <Icon name="sign-out" />
          <span class="words">Sign out</span>
        </button>
      )}
      {error && (
        <div class="notice problem" role="alert">
          You are still signed in: {error}
        </div>
      )}
    </div>
  );
}
