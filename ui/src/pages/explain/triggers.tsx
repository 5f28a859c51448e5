import type { Explanation } from "../../api/schemas";
import { ServiceLink } from "../../components/service-link";
import { linkDuring } from "./evidence-links";
import { formatSentence } from "./sentence";

const TITLES = { release: "Release", flag: "Feature flag", tenant: "Tenant", client: "Client", traffic: "More traffic" } as const;

/** The changes of state that may have set off the first cause. */
export function Triggers({ explanation: { triggers, window } }: { explanation: Explanation }) {
  return (
    <section class="triggers">
      <h2 id="triggers">Possible triggers</h2>
      <ul class="card" aria-labelledby="triggers">
        {triggers.map(({ type, text, service, q }) => (
          <li key={text} class="cause-evidence">
            <p>{formatSentence(text, window.from)}</p>
            <p class="quiet tools">
              {TITLES[type]} {service && <ServiceLink name={service} />}
              {q && <a href={linkDuring(window, "/traces", { q })}>Find traces</a>}
            </p>
          </li>
        ))}
      </ul>
    </section>
  );
}
