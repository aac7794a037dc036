import type { Scope } from "../api/session";

interface PageLink {
  to: string;
  title: string;
  /** The task under which the menu lists it. */
  group: string;
  /** Its entry in the menu. Pages with the same one are views of one subject, with tabs between them. */
  entry: string;
  /** Pressed after `g`, it opens the page. */
  key: string;
  /** Scope without which the page is not offered. */
  scope: Scope;
  /** Whether the page is only for administrators of all tenants of a cluster. */
  isForCluster?: boolean;
}

/** The pages of the navigation, in its order. */
export const PAGES = [
  { to: "/", title: "Home", group: "", entry: "Home", key: "h", scope: "READ" },
  { to: "/users", title: "Users", group: "Oversee", entry: "Users", key: "p", scope: "READ" },
  { to: "/sharing", title: "Sharing", group: "Oversee", entry: "Users", key: "s", scope: "READ" },
  { to: "/answers", title: "Answers", group: "Oversee", entry: "Answers", key: "w", scope: "READ" },
  { to: "/review", title: "Review", group: "Oversee", entry: "Review", key: "r", scope: "WRITE" },
  { to: "/live", title: "Live", group: "Oversee", entry: "History", key: "l", scope: "READ" },
  { to: "/changes", title: "Changes", group: "Oversee", entry: "History", key: "c", scope: "READ" },
  { to: "/audit", title: "Audit", group: "Oversee", entry: "History", key: "u", scope: "AUDIT" },
  { to: "/ask", title: "Ask", group: "Explore", entry: "Ask", key: "a", scope: "READ" },
  { to: "/items", title: "Items", group: "Explore", entry: "Items", key: "i", scope: "READ" },
  { to: "/graph", title: "Graph", group: "Explore", entry: "Graph", key: "g", scope: "READ" },
  { to: "/query", title: "Query", group: "Explore", entry: "Query", key: "q", scope: "READ" },
  { to: "/documents", title: "Documents", group: "Manage", entry: "Documents", key: "d", scope: "READ" },
  { to: "/import", title: "Import", group: "Manage", entry: "Documents", key: "m", scope: "WRITE" },
  { to: "/types", title: "Types and teams", group: "Manage", entry: "Types", key: "t", scope: "ADMIN" },
  { to: "/analytics", title: "Analytics", group: "Manage", entry: "Analytics", key: "y", scope: "READ" },
  { to: "/operate", title: "Operate", group: "Manage", entry: "Operate", key: "o", scope: "ADMIN" },
  {
    to: "/cluster",
    title: "Cluster",
    group: "Manage",
    entry: "Operate",
    key: "n",
    scope: "ADMIN",
    isForCluster: true,
  },
] as const satisfies PageLink[];
