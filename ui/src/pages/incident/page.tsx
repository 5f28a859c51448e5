import { useState } from "preact/hooks";

import { Card } from "../../components/card";
import { Icon } from "../../components/icon";
import { lazy } from "../../components/lazy";
import { withLineBreaks } from "../../components/name";
import { Placeholder, PlaceholderRows } from "../../components/placeholder";
import { QueryContent } from "../../components/query-content";
import { displayName, formatTime } from "../../format";
import { PageActions, PageMenuItems } from "../../shell/slots";
import { link } from "../../state/location";
import { isPhone } from "../../state/media";
import { useTitle } from "../../state/title";
import { labelMatchers } from "../alerts/matchers";
import { incidentPath, useIncidentDetails } from "../alerts/requests";
import { LinkedText } from "../alerts/text";
import type { Incident, IncidentDetails } from "../alerts/types";
import { AcknowledgeButton, acceptLevel, retireServices } from "../incidents/actions";
import { AlertList } from "../incidents/alert-list";
import { NotificationList } from "../incidents/notifications";
import { SilenceDialog } from "../incidents/silence-button";
import { IncidentSeverity, IncidentState, incidentLink, incidentTimes } from "../incidents/text";
import { UnsilenceButton } from "../incidents/unsilence";
import { ReadOnlyNotice, WriteButton } from "../incidents/write-button";
import { CauseCard } from "./cause-card";
import { Evidence } from "./evidence";
import { ExampleTraces, useExamples } from "./examples";
import { IncidentChart } from "./incident-chart";
import { IncidentMap } from "./incident-map";
import "./incident.css";
import { useIncidentRange } from "./period";
import { Timeline } from "./timeline";

const DIALOGS = {
  silence: ({ incident, close }: { incident: string; close: () => void }) => (
    <SilenceDialog matchers={labelMatchers({ incident })} close={close} />
  ),
  acknowledge: lazy(async () => (await import("../incidents/forms")).AcknowledgeDialog, { isDialog: true }),
  split: lazy(async () => (await import("./regroup")).SplitDialog, { isDialog: true }),
  merge: lazy(async () => (await import("./regroup")).MergeDialog, { isDialog: true }),
};

/** The cause of an incident, its evidence, and what has happened. */
export function IncidentPage({ id }: { id: string }) {
  const query = useIncidentDetails(id);
  useTitle(query.data?.incident.title);
  const placeholder = (
    <div class="stack">
      <Placeholder width="40%" height={56} />
      <Placeholder height={140} />
      <div class="split">
        <Placeholder height={280} />
        <PlaceholderRows />
      </div>
    </div>
  );
  return (
    <>
      <QueryContent query={query} placeholder={placeholder}>
        {(details) => <IncidentView details={details} />}
      </QueryContent>
      {query.error?.status === 404 && <a href={link("/incidents")}>Show all incidents</a>}
    </>
  );
}

function IncidentView({ details }: { details: IncidentDetails }) {
  const { incident, alerts, shared_alerts, notifications } = details;
  const examples = useExamples(incident, alerts);
  useIncidentRange(incident);
  return (
    <div class="stack incident-page">
      <Heading incident={incident} />
      {!incident.ended && <Actions incident={incident} alerts={alerts} />}
      <CauseCard incident={incident} alerts={alerts} examples={examples.data} />
      <div class="split">
        <div class="stack">
          <IncidentChart incident={incident} alerts={alerts} />
          <IncidentMap incident={incident} />
          {incident.cause && <Evidence cause={incident.cause} />}
          <ExampleTraces query={examples} />
        </div>
        <div class="stack">
          <Card title="Alerts" isFlush>
            <AlertList alerts={alerts} incident={incident.id} />
          </Card>
          {shared_alerts.length > 0 && (
            <Card title="Alerts shared with other incidents" isFlush>
              <AlertList alerts={shared_alerts} />
            </Card>
          )}
          <Timeline details={details} />
          <Card title="Notifications" isFlush={notifications.length > 0}>
            {notifications.length ? <NotificationList notifications={notifications} /> : <p class="quiet">None so far.</p>}
          </Card>
        </div>
      </div>
    </div>
  );
}

function Heading({ incident }: { incident: Incident }) {
  const { title, ended, acknowledged, merged_into } = incident;
  return (
    <div class="incident-heading incident-text">
      <h2>
        <bdi>{withLineBreaks(displayName(title))}</bdi>
      </h2>
      <p class="tools incident-facts">
        <IncidentSeverity incident={incident} />
        {!merged_into && <IncidentState incident={incident} />}
        <span>{incidentTimes(incident)}</span>
        {acknowledged && (
          <span>
            · acknowledged {acknowledged.by && <bdi>by {acknowledged.by}</bdi>} until {formatTime(acknowledged.until)}
            {acknowledged.comment && ": "}
            <LinkedText value={acknowledged.comment} />
          </span>
        )}
      </p>
      {merged_into && (
        <p class="notice history">
          It has become a part of <a href={incidentLink(merged_into)}>another incident</a>.
        </p>
      )}
      {!ended && <ReadOnlyNotice />}
    </div>
  );
}

function Actions({ incident, alerts }: Pick<IncidentDetails, "incident" | "alerts">) {
  const [dialog, setDialog] = useState<keyof typeof DIALOGS>();
  const Dialog = dialog && DIALOGS[dialog];
  const buttons = (
    <>
      {incident.silenced ? <UnsilenceButton incident={incident} /> : <WriteButton onClick={() => setDialog("silence")}>Silence</WriteButton>}
      <AcknowledgeButton incident={incident} isMain />
    </>
  );
  return (
    <>
      {isPhone.value ? <div class="tools">{buttons}</div> : <PageActions>{buttons}</PageActions>}
      <PageMenuItems>
        <WriteButton onClick={() => setDialog("acknowledge")}>
          <Icon name="edit" /> Acknowledge with a comment
        </WriteButton>
        {alerts.some((alert) => alert.retirable) && (
          <WriteButton onClick={() => void retireServices(alerts)}>
            <Icon name="paused" /> Mark as retired
          </WriteButton>
        )}
        {alerts.some((alert) => alert.acceptable && !alert.retirable) && (
          <WriteButton onClick={() => void acceptLevel(incidentPath(incident.id))}>
            <Icon name="good" /> Accept as usual
          </WriteButton>
        )}
        {incident.alerts > 1 && (
          <WriteButton onClick={() => setDialog("split")}>
            <Icon name="external" /> Split
          </WriteButton>
        )}
        <WriteButton onClick={() => setDialog("merge")}>
          <Icon name="copy" /> Merge
        </WriteButton>
        <hr />
      </PageMenuItems>
      {Dialog && <Dialog incident={incident.id} close={() => setDialog(undefined)} />}
    </>
  );
}
