import type { ComponentChildren } from "preact";

import { isAlertingOff } from "../../api/alert-summary";
import { me } from "../../api/me";
import { usePolling } from "../../api/polling";
import { usePresent } from "../../api/query";
import type { Services, Status } from "../../api/types";
import { Badge } from "../../components/badge";
import { Card } from "../../components/card";
import { Icon } from "../../components/icon";
import { PlaceholderRows } from "../../components/placeholder";
import { displayName } from "../../format";
import { link } from "../../state/location";
import { DEFAULT_TENANT, tenant } from "../../state/tenant";
import type { Checks } from "../checks/types";
import { useReceivers } from "../receivers/use-receivers";
import { isRealService } from "./real-services";
import { Code, SendData } from "./send-data";
import { type Destination, findDestination } from "./snippets";
import "./start.css";

/** The steps of a new installation. Each one notices by itself when it is done. */
export function FirstStart() {
  const services = usePresent<Services>("/api/v1/services", { from: "now-24h" }).data?.services;
  const names = services?.map(({ service }) => service).filter(isRealService) ?? [];
  const waitingText = services ? "Waiting for the first span of your own service." : "Looking for data…";
  const hasChecks = Boolean(usePresent<Checks>("/api/v1/checks", { limit: 1 }).data?.checks.length);
  const status = usePolling<Status>("/api/v1/status");
  const destination = status && findDestination(status.receiving, me.value?.tenant || tenant || DEFAULT_TENANT, location.hostname);
  // The shop has no token, and sends to the default tenant.
  const offersDemo = !destination || (!destination.needsToken && destination.tenant === DEFAULT_TENANT);
  return (
    <div class="first-start">
      <div>
        <h2>Set up Spanhouse</h2>
        <p class="quiet">Any OpenTelemetry SDK or Collector can send traces, metrics and logs here.</p>
      </div>
      <ol class="stack">
        <Step
          title="Send data"
          isDone={names.length > 0}
          text={names.length > 0 ? `Data has arrived from ${listServices(names)}.` : waitingText}
          action={names.length > 0 && <StepLink to="/services">View services</StepLink>}
        >
          {status && destination ? <SendData status={status} destination={destination} /> : <PlaceholderRows count={8} />}
        </Step>
        {!isAlertingOff.value && <ReceiverStep />}
        <Step
          title="Add a check"
          isDone={hasChecks}
          text="A check requests a URL or a port, and alerts you when it is down."
          action={
            <StepLink to={hasChecks ? "/checks" : "/checks?new=1"}>{hasChecks ? "View checks" : "New check"}</StepLink>
          }
        />
      </ol>
      {offersDemo && names.length === 0 && <Demo destination={destination} />}
    </div>
  );
}

function ReceiverStep() {
  const notifies = useReceivers().data?.notifies ?? false;
  return (
    <Step
      title="Add a receiver"
      isDone={notifies}
      text="Built-in rules watch your services. A receiver tells you when they fire."
      action={<StepLink to={notifies ? "/receivers" : "/receivers?new=1"}>{notifies ? "View receivers" : "New receiver"}</StepLink>}
    />
  );
}

interface StepProps {
  title: string;
  isDone: boolean;
  text: string;
  action: ComponentChildren;
  children?: ComponentChildren;
}

function Step({ title, isDone, text, action, children }: StepProps) {
  return (
    <li class="card step" aria-label={title}>
      <div class="step-header">
        <span class={isDone ? "step-mark tone-good" : "step-mark tone-info"} aria-hidden="true">
          {isDone && <Icon name="good" />}
        </span>
        <div aria-live="polite">
          <div class="tools">
            <h3>{title}</h3>
            {isDone && <Badge tone="good">Done</Badge>}
          </div>
          <p class="quiet">{text}</p>
        </div>
        {action}
      </div>
      {children && <div class="step-body">{children}</div>}
    </li>
  );
}

function StepLink({ to, children }: { to: string; children: string }) {
  return (
    <a class="button" href={link(to)}>
      {children}
    </a>
  );
}

function Demo({ destination }: { destination: Destination | undefined }) {
  const isElsewhere = destination && !destination.isUnknown && !destination.http.endsWith(":4318");
  const addresses = isElsewhere ? ` --otlp-http ${new URL(destination.http).host} --otlp-grpc ${destination.grpc} --http ${location.host}` : "";
  return (
    <Card title="Or try the demo shop" class="demo">
      <div>
        <p class="quiet">
          Run this on the machine of Spanhouse. It starts seven services, and one of them fails, so that you see an incident with
          its cause.
        </p>
        <Code text={`spanhouse demo --fault payment${addresses}`} />
      </div>
      <DemoPicture />
    </Card>
  );
}

const DEMO_NODES = [
  { name: "storefront", x: 1, y: 46, isFailing: false },
  { name: "catalog", x: 105, y: 6, isFailing: false },
  { name: "cart", x: 105, y: 46, isFailing: false },
  { name: "checkout", x: 105, y: 86, isFailing: true },
  { name: "shipping", x: 209, y: 46, isFailing: false },
  { name: "payment", x: 209, y: 86, isFailing: true },
];

function DemoPicture() {
  return (
    <svg viewBox="0 0 290 120" role="img" aria-label="A service map of the shop, in which payment and checkout fail">
      <path d="M81 60c12 0 12-40 24-40M81 60h24M185 100c12 0 12-40 24-40" />
      <path class="failing" d="M81 60c12 0 12 40 24 40M185 100h24" />
      {DEMO_NODES.map(({ name, x, y, isFailing }) => (
        <g key={name} transform={`translate(${x} ${y})`}>
          <rect class={isFailing ? "failing" : undefined} width={80} height={28} rx={6} />
          <text x={40} y={18}>
            {name}
          </text>
        </g>
      ))}
    </svg>
  );
}

function listServices(names: readonly string[]): string {
  return names.length > 2 ? `${names.length} services` : names.map(displayName).join(" and ");
}
