import { useAttributes } from "../../analyze/choices";
import { Facet } from "../../facets/facet";
import { Facets } from "../../facets/facets";

export function SpanFacets({ q }: { q: string }) {
  const common = { signal: "spans", selection: { q } } as const;
  const names = new Set(useAttributes("spans").data?.attributes.map(({ name }) => name));
  const conventional = (current: string, former: string) => (names.has(former) && !names.has(current) ? former : current);
  const statusCode = conventional("http.response.status_code", "http.status_code");
  const environment = conventional("deployment.environment.name", "deployment.environment");
  return (
    <Facets {...common}>
      <Facet {...common} title="Status" name="status" isOpen />
      <Facet {...common} title="Service" name="service" isOpen />
      <Facet {...common} title="Operation" name="operation" isOpen />
      <div>
        <Facet {...common} key={statusCode} title="Status code" name={statusCode} />
        <Facet {...common} key={environment} title="Environment" name={`resource."${environment}"`} />
        <Facet {...common} title="Version" name='resource."service.version"' />
      </div>
    </Facets>
  );
}
