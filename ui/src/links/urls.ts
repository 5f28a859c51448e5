/** Builds links from URL templates. The server accepts only templates with a harmless scheme and a fixed host. */
import type { LinkTemplate } from "../api/schemas";
import { REVISION } from "../conventions";
import type { Frame } from "./frames";

/** Attributes by key, including those of the resource. */
export type Values = Record<string, unknown>;

export interface Link {
  name: string;
  url: string;
}

const PLACEHOLDER = /\{([\w./-]+)\}/g;
const REVISION_KEYS = [...REVISION, "git.commit.sha", "service.version"];
const DOT_SEGMENT = /^[^?#]*\/(\.|%2e){1,2}([/?#]|$)/i;
const ABSOLUTE_PATH = /^(\/|[a-z]:\/)/i;
/** On Windows, the slash before the drive is no part of the path. */
const FILE_URL = /^file:\/\/(\/(?=[a-z]:))?(?<path>[^?#]*)/i;
const RUNTIME_FILE = /^(<|node:|(javax?|jdk|sun)\/|usr\/local\/go\/)/;
const LIBRARY_FILE = /(^|\/)((site|dist)-packages|lib\/python[\d.]+|node_modules|pkg\/mod|gems|vendor)\//;

export function attributeLinks(templates: readonly LinkTemplate[], key: string, values: Values): Link[] {
  return templates
    .filter(({ type, attribute }) => type === "attribute" && attribute === key)
    .flatMap((template) => fill(template, { ...values, value: values[key] }) ?? []);
}

/** Return the link of the most specific template that applies to a frame. */
export function frameLink(templates: readonly LinkTemplate[], frame: Frame, values: Values): Link | undefined {
  for (const template of templates.filter(({ type }) => type === "frame").sort(bySpecificity)) {
    const file = repositoryPath(frame.file, template);
    const link = fill(template, { ...values, file, line: frame.line });
    if (link) return link;
  }
  return undefined;
}

function bySpecificity(first: LinkTemplate, second: LinkTemplate): number {
  const byService = Number(Boolean(second.service)) - Number(Boolean(first.service));
  return byService || (second.file_prefix?.length ?? 0) - (first.file_prefix?.length ?? 0);
}

/** Return the path of a file below the source root, or undefined if the template is not for this file. */
function repositoryPath(file: string, { source_root = "", file_prefix = "" }: LinkTemplate): string | undefined {
  const root = source_root.replaceAll("\\", "/").replace(/\/?$/, "/");
  let path = toPath(file).replaceAll("\\", "/").replace(/^\.\//, "");
  if (path.startsWith(root)) path = path.slice(root.length);
  else if (source_root && ABSOLUTE_PATH.test(path)) return undefined;
  if (RUNTIME_FILE.test(path) || LIBRARY_FILE.test(path)) return undefined;
  return path.startsWith(file_prefix) ? path : undefined;
}

/** Return the path of a file. Node.js names ES modules by their URL. */
function toPath(file: string): string {
  const { path } = FILE_URL.exec(file)?.groups ?? {};
  if (!path) return file;
  try {
    return decodeURIComponent(path);
  } catch {
    return path; // the sender has decoded it already
  }
}

/** Replace the placeholders of a template. Return undefined if it is for another service, or a value is missing. */
function fill(template: LinkTemplate, values: Values): Link | undefined {
  if (template.service && template.service !== values["service.name"]) return undefined;
  const revision = REVISION_KEYS.map((key) => values[key]).find(Boolean);
  const known = new Map<string, unknown>(Object.entries({ ...values, revision }));
  let isComplete = true;
  const url = template.url.replace(PLACEHOLDER, (_, key: string) => {
    const value = known.get(key) ?? "";
    if (value === "") isComplete = false;
    const encoded = encodeURIComponent(typeof value === "string" ? value : JSON.stringify(value));
    return template.type === "frame" && key === "file" ? encoded.replaceAll("%2F", "/") : encoded;
  });
  // Browsers resolve `..` even if it is encoded, so such a value would leave the path of the template.
  return isComplete && !DOT_SEGMENT.test(url) ? { name: template.name, url } : undefined;
}
