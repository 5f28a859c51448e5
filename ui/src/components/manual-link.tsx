/** Links to the manual, which the server has at /manual. They name a page by its path in the repository. */
import type { ComponentChildren } from "preact";

const PAGE_PATH = /(?<![\w/.-])(docs\/[\w/-]+\.md(?:#[\w-]+)?)/;

/** A link that opens the manual in a new tab, so that forms and filters stay as they are. */
export function ManualLink({ to, children }: { to: string; children: ComponentChildren }) {
  return (
    <a class="external-link" href={`/manual/${to.replace(".md", ".html")}`} target="_blank" rel="noopener">
      {children}
    </a>
  );
}

/** Return a message of the server in which the paths of pages are links. */
export function withManualLinks(message: string): ComponentChildren {
  return message.split(PAGE_PATH).map((part) => {
    if (!PAGE_PATH.test(part)) return part;
    return (
      <ManualLink key={part} to={part}>
        {part}
      </ManualLink>
    );
  });
}
