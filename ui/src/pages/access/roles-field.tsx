import { useId } from "preact/hooks";

import { me } from "../../api/me";
import { Icon } from "../../components/icon";

const ROLES = {
  viewer: "reads traces, metrics and alerts",
  editor: "also changes alerts and dashboards",
  admin: "also changes checks, users and tokens",
  sender: "only sends data",
};

/** Return the role to begin with: the weakest, for a tenant that the admin manages. */
export function initialRole(): string {
  const { roles, tenant } = me.value!;
  if (roles.includes("admin")) return "viewer";
  const managed = roles.filter((role) => role.startsWith("admin@")).map((role) => role.slice("admin@".length));
  return `viewer@${managed.includes(tenant) ? tenant : managed[0]}`;
}

/** Edits roles such as `viewer` and `editor@shop`. */
export function RolesField({ roles, set }: { roles: readonly string[]; set: (roles: string[]) => void }) {
  const tenantsId = useId();
  return (
    <fieldset class="roles whole-row">
      <legend>Roles</legend>
      {roles.map((text, index) => {
        const [role = "", ...rest] = text.split("@");
        const tenant = rest.join("@");
        const change = (role: string, tenant: string) => set(roles.with(index, tenant ? `${role}@${tenant}` : role));
        return (
          <div key={index}>
            <select aria-label={`Role ${index + 1}`} value={role} onChange={(event) => change(event.currentTarget.value, tenant)}>
              {Object.keys(ROLES).map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
            <input
              type="text"
              aria-label={`Tenant of role ${index + 1}`}
              placeholder="All tenants"
              list={tenantsId}
              autocapitalize="none"
              spellcheck={false}
              value={tenant}
              onInput={(event) => change(role, event.currentTarget.value.trim())}
            />
            <button type="button" aria-label={`Remove role ${index + 1}`} onClick={() => set(roles.toSpliced(index, 1))}>
              <Icon name="close" />
            </button>
            <small class="quiet">{ROLES[role as keyof typeof ROLES]}</small>
          </div>
        );
      })}
      <button type="button" onClick={() => set([...roles, initialRole()])}>
        Add role
      </button>
      <datalist id={tenantsId}>
        {me.value?.tenants.map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </fieldset>
  );
}
