import { createRoute } from "@tanstack/react-router";
import { parseFilters, type AskFilters } from "../../domain/askFilters";
import { lazyPage } from "../../shell/lazyPage";
import { optionalText, rootRoute } from "../../shell/rootRoute";

const BOOSTS = ["importance", "recency", "use"] as const;

interface AskSearch extends AskFilters {
  /** The question. */
  q?: string;
  /** Id of an item of which the page says why it isn't found. */
  missing?: string;
  /** What counts beside the match. */
  prefer?: (typeof BOOSTS)[number];
}

export const askRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/ask",
  validateSearch: (search: Record<string, unknown>): AskSearch => ({
    q: optionalText(search.q),
    ...parseFilters(search),
    missing: optionalText(search.missing),
    prefer: BOOSTS.find((boost) => boost === search.prefer),
  }),
  component: lazyPage(() => import("./AskPage"), "AskPage"),
});
