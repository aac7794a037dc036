import { createRouter, parseSearchWith } from "@tanstack/react-router";
import { analyticsRoute } from "./pages/analytics/route";
import { answersRoute, consequencesRoute } from "./pages/answers/route";
import { askRoute } from "./pages/ask/route";
import { auditRoute } from "./pages/audit/route";
import { changesRoute } from "./pages/changes/route";
import { documentRoute, documentsRoute } from "./pages/documents/route";
import { graphRoute } from "./pages/graph/route";
import { homeRoute } from "./pages/home/route";
import { importRoute } from "./pages/import/route";
import { itemRoute } from "./pages/item/route";
import { itemsRoute } from "./pages/items/route";
import { liveRoute } from "./pages/live/route";
import { clusterRoute, operateRoute } from "./pages/operate/route";
import { queryRoute } from "./pages/query/route";
import { reviewRoute } from "./pages/review/route";
import { sharingRoute } from "./pages/sharing/route";
import { typesRoute } from "./pages/types/route";
import { usersRoute } from "./pages/users/route";
import { Failure } from "./shell/Failure";
import { rootRoute } from "./shell/rootRoute";

const routeTree = rootRoute.addChildren([
  homeRoute,
  usersRoute,
  askRoute,
  answersRoute,
  consequencesRoute,
  queryRoute,
  itemsRoute,
  itemRoute,
  graphRoute,
  liveRoute,
  changesRoute,
  analyticsRoute,
  reviewRoute,
  sharingRoute,
  documentsRoute,
  documentRoute,
  importRoute,
  typesRoute,
  auditRoute,
  operateRoute,
  clusterRoute,
]);

/** Parse a search parameter that the router wrote as JSON: an object, a list or a quoted text. Other values stay texts, or
 * `1e3` and an ID of nineteen digits would be other numbers. The router converts those that lose nothing by itself. */
const parseValue = (value: string): unknown => (/^["[{]/.test(value) ? JSON.parse(value) : value);

export const router = createRouter({
  routeTree,
  // The server may serve the console below another path than `/`.
  basepath: new URL(document.baseURI).pathname,
  parseSearch: parseSearchWith(parseValue),
  defaultPreload: "intent",
  // In the place of the page only, so that the navigation stays.
  defaultErrorComponent: Failure,
  // The content scrolls, not the window. A new page starts at the top, and going back returns to the old place.
  scrollRestoration: true,
  scrollToTopSelectors: ["#content"],
});

declare module "@tanstack/react-router" {
  interface Register {
    router: typeof router;
  }
}
