import { useQuery } from "../api/query";
import { attributeValues, type OtlpTrace } from "../pages/trace/otlp";
import { useLinkTemplates } from "./templates";
import { frameLink, type Link, type Values } from "./urls";

/** A link to another tool, or only its text if there is none. */
export function ExternalLink({ link, text }: { link: Link | undefined; text: string }) {
  if (!link) return <>{text}</>;
  return (
    <a class="external-link" href={link.url} title={link.name} target="_blank" rel="noreferrer">
      {text}
    </a>
  );
}

/** A location such as `shop.py:46`, which links to the source code if a template applies. */
export function FrameLink({ location, resource }: { location: string; resource: Values }) {
  const templates = useLinkTemplates();
  const [, file = "", line = ""] = /^(.+):(\d+)$/.exec(location) ?? [];
  return <ExternalLink link={frameLink(templates, { file, line }, resource)} text={location} />;
}

/** Like `FrameLink`, with the resource of a stored span. */
export function SpanFrameLink({ location, traceId, spanId }: { location: string; traceId: string; spanId: string }) {
  const isNeeded = useLinkTemplates().some(({ type }) => type === "frame");
  const path = isNeeded ? `/api/v1/traces/${traceId}` : "";
  const { data, isLoading } = useQuery<OtlpTrace>(path, { span: spanId }, { refetchOnUpdate: false });
  if (!data || isLoading) return <>{location}</>;
  return <FrameLink location={location} resource={attributeValues(data.resourceSpans?.[0]?.resource?.attributes)} />;
}
