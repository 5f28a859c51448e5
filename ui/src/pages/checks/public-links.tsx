import { me } from "../../api/me";
import { DEFAULT_TENANT, tenant } from "../../state/tenant";

/** Links for visitors, who have no tenant of their own. */
export function PublicLinks({ name }: { name: string }) {
  const owner = me.value?.tenant || tenant || DEFAULT_TENANT;
  const query = owner === DEFAULT_TENANT ? "" : `?tenant=${encodeURIComponent(owner)}`;
  return (
    <>
      <a href={`/public/status${query}`} target="_blank">
        Status page
      </a>
      ,{" "}
      <a href={`/public/badges/${encodeURIComponent(name)}${query}`} target="_blank">
        badge
      </a>
    </>
  );
}
