import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { optionalText, rootRoute } from "../../shell/rootRoute";

interface ItemPageSearch {
  /** In a stream: ID of the event at which it is opened. */
  event?: string;
  /** Show the stream of a document as an item, since the document's own page can't show it. */
  asItem?: true;
}

export const itemRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/item/$id",
  validateSearch: (search: Record<string, unknown>): ItemPageSearch => ({
    event: optionalText(search.event),
    asItem: optionalText(search.asItem) === "true" || undefined,
  }),
  component: lazyPage(() => import("./ItemPage"), "ItemPage"),
});
