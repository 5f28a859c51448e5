import { Fragment } from "preact";

import { Card } from "../../components/card";
import { link } from "../../state/location";

/** Links to what takes the most space in the tenant. Metrics have no sizes, but take space by their number of series. */
export function Largest() {
  const bySize = (page: string, group_by: string) => link(page, { view: "analyze", group_by, measure: "bytes" });
  const links = {
    Spans: {
      service: bySize("/traces", "service"),
      name: bySize("/traces", "service,operation"),
      attribute: bySize("/traces", "attribute_key"),
    },
    Logs: { service: bySize("/logs", "service"), attribute: bySize("/logs", "attribute_key") },
    Metrics: { series: link("/metric", { "sort-metrics": "Series" }) },
  };
  return (
    <Card title="What takes the space">
      <dl>
        {Object.entries(links).map(([kind, urls]) => (
          <Fragment key={kind}>
            <dt>{kind}</dt>
            <dd class="largest">
              {Object.entries(urls).map(([group, url]) => (
                <a key={group} href={url} aria-label={`${kind} by ${group}`}>
                  by {group}
                </a>
              ))}
            </dd>
          </Fragment>
        ))}
      </dl>
    </Card>
  );
}
