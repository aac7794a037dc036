/** The tenant with the main example of `memql serve --demo`. */
export const EXAMPLE_TENANT = "demo-shop";

/** Return the tenant that a page without one in its address opens: the last one used, else `default`, or, if that is
 * empty, the example or another one. */
export function defaultTenant(
  tenants: readonly { name: string; position: number }[],
  lastUsed: string | null,
): string | undefined {
  const find = (name: string | null) => tenants.find((tenant) => tenant.name === name && tenant.position > 0);
  const tenant =
    find(lastUsed) ??
    find("default") ??
    find(EXAMPLE_TENANT) ??
    tenants.find(({ position }) => position > 0) ??
    tenants[0];
  return tenant?.name;
}
