import { CODE_FILE, CODE_LINE, firstValue } from "../conventions";
import { ExternalLink, FrameLink } from "./frame-link";
import { findFrame } from "./frames";
import { useLinkTemplates } from "./templates";
import { attributeLinks, frameLink, type Values } from "./urls";

interface Props {
  /** The key of the attribute. */
  name: string;
  text: string;
  values: Values;
}

/** The value of an attribute, followed by its links. */
export function LinkedValue({ name, text, values }: Props) {
  const links = attributeLinks(useLinkTemplates(), name, values);
  return (
    <>
      <ValueWithFrames name={name} text={text} values={values} />
      {links.map((link) => [" · ", <ExternalLink key={link.name} link={link} text={link.name} />])}
    </>
  );
}

function ValueWithFrames({ name, text, values }: Props) {
  const templates = useLinkTemplates();
  if (name.endsWith(".stacktrace")) return <StackTrace text={text} values={values} />;
  if (name === "spanhouse.profile.location") return <FrameLink location={text} resource={values} />;
  if (!CODE_FILE.includes(name)) return <>{text}</>;
  const line = String(firstValue(values, CODE_LINE) ?? 1);
  return <ExternalLink link={frameLink(templates, { file: text, line }, values)} text={text} />;
}

/** A text in which stack frames link to the source code. */
export function StackTrace({ text, values }: { text: string; values: Values }) {
  const templates = useLinkTemplates();
  if (templates.length === 0) return <>{text}</>;
  const lines = text.split(/(?<=\n)/).map((line) => {
    const frame = findFrame(line);
    if (!frame) return line;
    const start = line.indexOf(frame.location);
    const link = <ExternalLink link={frameLink(templates, frame, values)} text={frame.location} />;
    return [line.slice(0, start), link, line.slice(start + frame.location.length)];
  });
  return <>{lines}</>;
}
