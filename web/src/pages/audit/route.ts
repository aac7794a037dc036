import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { optionalText, rootRoute } from "../../shell/rootRoute";

export interface AuditSearch {
  /** Principal that sent the command. */
  actor?: string;
  /** Name of the mutation. */
  command?: string;
  /** Id of an item or relation that was changed. */
  item?: string;
  /** Times between which the records were written. */
  since?: string;
  until?: string;
  /** Whether the records of consolidation are left out. */
  withoutServer?: boolean;
  /** Position of the record that is open. */
  record?: number;
  /** Its partition, if the page shows all. */
  journal?: string;
}

const PARAMETERS = ["actor", "command", "item", "since", "until", "journal"] as const;

export const auditRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/audit",
  validateSearch: (search: Record<string, unknown>): AuditSearch => ({
    ...Object.fromEntries(PARAMETERS.map((name) => [name, optionalText(search[name])])),
    withoutServer: search.withoutServer === true || undefined,
    record: Number(search.record) || undefined,
  }),
  component: lazyPage(() => import("./AuditPage"), "AuditPage"),
});
