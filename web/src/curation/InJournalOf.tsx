import type { ReactNode } from "react";
import { useRead } from "../api/hooks";
import { ItemToCurate } from "../api/operations";
import { journalOf } from "../api/request";
import { inPartition, TenantContext, useTenant } from "../api/tenant";
import { ErrorPanel } from "../ui/States";

/** Send the requests of a dialog to the partition that has an item: its positions mean other records elsewhere. */
export function InJournalOf({ id, children }: { id: string; children: ReactNode }) {
  const tenant = useTenant();
  const { data, error } = useRead(ItemToCurate, { id });
  if (!data) return error && <ErrorPanel error={error} />;
  return <TenantContext value={inPartition(tenant, journalOf(data))}>{children}</TenantContext>;
}
