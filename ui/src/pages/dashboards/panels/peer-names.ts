/** Names for instances of services. Most SDKs identify an instance by a random UUID, which tells users nothing. */
import { displayName } from "../../../format";

const UUID = /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

interface Peer {
  name: string;
  services: readonly string[];
  location: { host: string | null };
}

/** Return the host of a peer, with its service if others share the host. */
export function peerNames({ name, services: [service = name], location: { host } }: Peer, peers: readonly Peer[]): string[] {
  if (!host) return [displayName(UUID.test(name) ? service : name)];
  const isShared = peers.some((other) => other.name !== name && other.location.host === host);
  return (isShared ? [host, service] : [host]).map(displayName);
}

/** Join names in about `length` characters. Long ones lose their middle, because hosts often differ only at the end. */
export function peerLabel(names: readonly string[], length: number): string {
  const half = Math.floor(length / names.length / 2);
  const shorten = (name: string) => (name.length > 2 * half + 1 ? `${name.slice(0, half)}…${name.slice(-half)}` : name);
  return (names.join(" · ").length > length ? names.map(shorten) : names).join(" · ");
}
