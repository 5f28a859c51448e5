import { PageMenuItems } from "./slots";
import { Icon } from "../components/icon";

export function ExportItem({ run }: { run: () => void }) {
  return (
    <PageMenuItems>
      <button type="button" onClick={run}>
        <Icon name="download" /> Export as CSV
      </button>
    </PageMenuItems>
  );
}
