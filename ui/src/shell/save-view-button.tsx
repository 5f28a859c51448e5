import { useState } from "preact/hooks";

import { dashboardButtonAttributes } from "../api/me";
import { Icon } from "../components/icon";
import { lazy } from "../components/lazy";

const SaveViewDialog = lazy(async () => (await import("../pages/dashboards/save-view-dialog")).SaveViewDialog, {
  isDialog: true,
});

export function SaveViewButton() {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button
        type="button"
        class="save-view"
        aria-label="Save view"
        title="Save this page with its filters"
        {...dashboardButtonAttributes("save views")}
        onClick={() => setOpen(true)}
      >
        <Icon name="bookmark" />
        <span>Save view</span>
      </button>
      {isOpen && <SaveViewDialog close={() => setOpen(false)} />}
    </>
  );
}
