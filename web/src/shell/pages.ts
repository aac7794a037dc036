import type { Scope } from "../api/session";

interface PageLink {
  to: string;
  title: string;
  /** Pressed after `g`, it opens the page. */
  key: string;
  /** Scope without which the page is not offered. */
  scope: Scope;
  /** Whether the page is only for administrators of all tenants of a cluster. */
  isForCluster?: boolean;
}

/** The pages of the navigation, in its order. */
export const PAGES = [
  { to: "/", title: "Home", key: "h", scope: "READ" },
  { to: "/ask", title: "Ask", key: "a", scope: "READ" },
  { to: "/answers", title: "Answers", key: "w", scope: "READ" },
  { to: "/query", title: "Query", key: "q", scope: "READ" },
  { to: "/items", title: "Items", key: "i", scope: "READ" },
  { to: "/graph", title: "Graph", key: "g", scope: "READ" },
  { to: "/live", title: "Live", key: "l", scope: "READ" },
  { to: "/changes", title: "Changes", key: "c", scope: "READ" },
  { to: "/analytics", title: "Analytics", key: "y", scope: "READ" },
  { to: "/review", title: "Review", key: "r", scope: "WRITE" },
  { to: "/sharing", title: "Sharing", key: "s", scope: "READ" },
  { to: "/documents", title: "Documents", key: "d", scope: "READ" },
  { to: "/import", title: "Import", key: "m", scope: "WRITE" },
  { to: "/audit", title: "Audit", key: "u", scope: "AUDIT" },
  { to: "/operate", title: "Operate", key: "o", scope: "ADMIN" },
  { to: "/cluster", title: "Cluster", key: "n", scope: "ADMIN", isForCluster: true },
] as const satisfies PageLink[];
