import { usePresent } from "../../api/query";
import { Name } from "../../components/name";
import { ErrorNotice } from "../../components/query-content";
import { StateLabel } from "../../components/state";
import { formatBytes, formatCount } from "../../format";

interface Sample {
  metric: Record<string, string>;
  value: [time: number, value: string];
}

/** The samples of a machine or container, by the keys of `guestsQuery`. */
type Guest = Partial<Record<string, Sample>>;

const NAME_LABELS = ["vm_name", "k8s_namespace_name", "k8s_pod_name", "container_name"];
const USAGE: Record<string, (value: number) => string> = {
  cpu: (cores) => `CPU ${formatCount(cores)} cores`,
  memory: (bytes) => `memory ${formatBytes(bytes)}`,
  disk: (rate) => `disks ${formatBytes(rate)}/s`,
  network: (rate) => `network ${formatBytes(rate)}/s`,
};

/** The virtual machines and containers of the host with this agent. */
export function Guests({ id }: { id: string }) {
  const query = usePresent<{ data: { result: Sample[] } }>("/prometheus/api/v1/query", { query: guestsQuery(id) });
  if (query.error) return <ErrorNotice error={query.error} />;
  const samples = query.data?.data.result ?? [];
  // The rates of a machine outlast its migration or removal.
  const machines = groupByName(samples, "vm_name").filter(([, guest]) => guest.state || guest.failure);
  return (
    <>
      <GuestList title="Virtual machines" guests={machines} />
      {samples.some(({ metric }) => metric.field === "unreadable") && (
        <p class="notice">The agent cannot read libvirt, so the state of the machines is unknown. See its log.</p>
      )}
      <GuestList title="Largest containers" guests={groupByName(samples, "container_name")} />
    </>
  );
}

function GuestList({ title, guests }: { title: string; guests: [string, Guest][] }) {
  if (guests.length === 0) return null;
  return (
    <>
      <h3>{title}</h3>
      <ul class="state-items" aria-label={title}>
        {guests.map(([name, guest]) => (
          <li key={name}>
            <div>
              <Name value={name} />
              <p class="quiet">{describeUsage(guest)}</p>
            </div>
            {guest.failure && <StateLabel state="down" text={guest.failure.metric.reason ?? "failed"} />}
            {!guest.failure && guest.state?.metric.state && <StateLabel state={guest.state.metric.state} />}
          </li>
        ))}
      </ul>
    </>
  );
}

/** Return one query for all values. The label `field` tells them apart. */
function guestsQuery(id: string): string {
  const host = `{instance=${JSON.stringify(id)}}`;
  const rate = (counter: string) => `sum by (${NAME_LABELS}) (rate(${counter}_total${host}[5m]))`;
  const fields = {
    unreadable: `vm_hypervisor_up${host} == 0`,
    state: `vm_state${host}`,
    failure: `vm_failed${host} == 1`,
    cpu: `${rate("vm_cpu_time_seconds")} or ${rate("container_cpu_time_seconds")}`,
    memory: `vm_memory_usage_bytes${host} or container_memory_usage_bytes${host}`,
    disk: rate("vm_disk_io_bytes"),
    network: rate("vm_network_io_bytes"),
  };
  return Object.entries(fields)
    .map(([field, expression]) => `label_replace(${expression}, "field", "${field}", "", "")`)
    .join(" or ");
}

/** Return the guests that have a label, failed ones first. */
function groupByName(samples: Sample[], label: string): [string, Guest][] {
  const guests = new Map<string, Guest>();
  for (const sample of samples.filter(({ metric }) => label in metric)) {
    const name = NAME_LABELS.flatMap((key) => sample.metric[key] ?? []).join("/");
    guests.set(name, { ...guests.get(name), [String(sample.metric.field)]: sample });
  }
  const byName = [...guests].sort(([a], [b]) => a.localeCompare(b, undefined, { numeric: true }));
  return byName.sort(([, a], [, b]) => Number(!a.failure) - Number(!b.failure));
}

function describeUsage(guest: Guest): string {
  if (guest.failure || guest.state?.metric.state === "stopped") return "";
  return Object.entries(USAGE)
    .filter(([field]) => guest[field])
    .map(([field, format]) => format(Number(guest[field]?.value[1])))
    .join(", ");
}
