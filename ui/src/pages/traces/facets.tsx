import { useAttributes } from "../../analyze/choices";
import { ENVIRONMENT, HTTP_STATUS } from "../../conventions";
import { Facet } from "../../facets/facet";
import { Facets } from "../../facets/facets";

export function SpanFacets({ q }: { q: string }) {
  const common = { signal: "spans", selection: { q } } as const;
  const names = new Set(useAttributes("spans").data?.attributes.map(({ name }) => name));
  const conventional = (keys: string[]) => keys.find((key) => names.has(key)) ?? keys[0]!;
  const statusCode = conventional(HTTP_STATUS);
  const environment = conventional(ENVIRONMENT);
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
