export function NoData({ children = "No data in this time range." }: { children?: string }) {
  return <p class="no-data quiet">{children}</p>;
}
