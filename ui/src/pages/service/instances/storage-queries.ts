/** PromQL for the storage of a service: of its process or pod if these report it, and otherwise of its hosts. */
import { POD_VOLUME, SYSTEM_DEVICE, toLabels } from "../../../conventions";

export interface StorageMeasure {
  title: string;
  unit: string;
  /** It has the variable `hosts`. */
  expr: string;
  isLowWorse?: boolean;
}

const PROCESS = "k8s_pod_name, host_name, instance";
const VOLUME = ["k8s_pod_name", ...toLabels(POD_VOLUME)].join(", ");
export const DEVICE_LABELS = ["device", ...toLabels(SYSTEM_DEVICE)];
const FILE_SYSTEM = `host_name, ${DEVICE_LABELS.join(", ")}, mountpoint, system_filesystem_mountpoint`;
const ON_HOSTS = 'host_name=~"$hosts", host_name!=""';
/** The operations of partitions and logical volumes also count for their disks. Those of zram reach no disk. */
const PARTS_OF_DISKS = "(dm-|md|loop|bcache|drbd|zd|zram).*|([hsv]|xv)d[a-z]+[0-9]+|.*[0-9]p[0-9]+";
const ON_DISKS = DEVICE_LABELS.map((label) => `${label}!~"${PARTS_OF_DISKS}"`).join(", ");
const VIRTUAL_TYPES = ".*tmpfs|ramfs|rootfs|devfs|efivarfs|.*overlay.*|.*squash.*|iso9660";

const firstOf = (...sources: string[]) => sources.map((source) => `(${source})`).join(" or on () ");
const rate = (selector: string) => `rate(${selector}[$__rate_interval])`;

/** Several programs of a host can report the same disks, so their values are not added. */
const perHost = (selector: string) => `max by (host_name) (sum by (job, instance, host_name) (${rate(selector)}))`;

function fileSystems(state: string, matchers: string): string {
  const states = `state=~"${state}|", system_filesystem_state=~"${state}|"`;
  const writable = 'mode!="ro", system_filesystem_mode!="ro"';
  return `max by (${FILE_SYSTEM}) (system_filesystem_usage_bytes{${states}, ${writable}, ${matchers}})`;
}

/** The node exporter has the name of its host in a separate series. */
function nodeExporter(values: string): string {
  const names = 'topk by (job, instance) (1, node_uname_info{nodename=~"$hosts"})';
  return `max by (nodename, device, mountpoint) ((${values}) * on (job, instance) group_left (nodename) ${names})`;
}

/** `own` has the matchers for the metrics of the service. */
export function storageMeasures(own: string): StorageMeasure[] {
  const nodeSpace = (name: string) => `node_filesystem_${name}_bytes{fstype!~"${VIRTUAL_TYPES}"}`;
  const nodeOperations = (name: string) => rate(`node_disk_${name}_completed_total{${ON_DISKS}}`);
  const volumes = (name: string) => `k8s_volume_${name}_bytes{k8s_persistentvolumeclaim_name!="", ${own}}`;
  const used = firstOf(
    `max by (${VOLUME}) (${volumes("capacity")} - ${volumes("available")} or k8s_pod_filesystem_usage_bytes{${own}})`,
    fileSystems("used", own),
    `max by (${PROCESS}, path) (disk_total_bytes{${own}} - disk_free_bytes{${own}})`,
    fileSystems("used", ON_HOSTS),
    nodeExporter(`${nodeSpace("size")} - ${nodeSpace("free")}`),
  );
  const available = firstOf(
    `max by (${VOLUME}) (${volumes("available")} or k8s_pod_filesystem_available_bytes{${own}})`,
    fileSystems("free", own),
    `max by (${PROCESS}, path) (disk_free_bytes{${own}})`,
    fileSystems("free", ON_HOSTS),
    nodeExporter(nodeSpace("avail")),
  );
  const operations = firstOf(
    `sum by (${PROCESS}) (${rate(`process_disk_operations_total{${own}}`)})`,
    perHost(`system_disk_operations_total{${ON_DISKS}, ${own}}`),
    perHost(`system_disk_operations_total{${ON_DISKS}, ${ON_HOSTS}}`),
    nodeExporter(`sum by (job, instance) (${nodeOperations("reads")} + ${nodeOperations("writes")})`),
  );
  return [
    { title: "Used space", unit: "By", expr: used },
    { title: "Available space", unit: "By", expr: available, isLowWorse: true },
    { title: "Disk operations", unit: "/s", expr: operations },
  ];
}
