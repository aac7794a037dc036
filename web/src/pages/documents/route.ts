import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { optionalText, rootRoute } from "../../shell/rootRoute";

export const documentsRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/documents",
  component: lazyPage(() => import("./DocumentsPage"), "DocumentsPage"),
});

const VIEWS = ["links", "versions", "answers", "claims"] as const;

interface DocumentSearch {
  /** The tab, unless it is the text. */
  view?: (typeof VIEWS)[number];
  /** ID of the memory or event at which the text is opened. */
  section?: string;
  /** Number of the part of a long text. */
  part?: number;
  /** Whether only outdated answers are listed. */
  outdated?: true;
}

export const documentRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/documents/$id",
  validateSearch: (search: Record<string, unknown>): DocumentSearch => ({
    view: VIEWS.find((view) => view === search.view),
    section: optionalText(search.section),
    part: /^[1-9]\d{0,5}$/.test(String(search.part)) ? Number(search.part) : undefined,
    outdated: optionalText(search.outdated) === "true" || undefined,
  }),
  component: lazyPage(() => import("./DocumentPage"), "DocumentPage"),
});
