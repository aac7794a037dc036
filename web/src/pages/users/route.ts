import { createRoute } from "@tanstack/react-router";
import { lazyPage } from "../../shell/lazyPage";
import { optionalText, rootRoute } from "../../shell/rootRoute";

export const TOKEN_COUNTS = [250, 500, 1000, 2000, 8000];

interface UsersSearch {
  /** A part of the ID or name of the users in the list. */
  find?: string;
  /** ID of the user who is shown instead of the list. It may be any text, such as `..`, so it is not in the path. */
  user?: string;
  /** The request whose context is shown, and the most tokens of that. */
  q?: string;
  tokens?: number;
}

/** Loaded apart from the list, which would otherwise wait for the code of all dialogs. */
export const UserPage = lazyPage(() => import("./UserPage"), "UserPage");

export const usersRoute = createRoute({
  getParentRoute: () => rootRoute,
  path: "/users",
  validateSearch: (search: Record<string, unknown>): UsersSearch => ({
    find: optionalText(search.find),
    user: optionalText(search.user),
    q: optionalText(search.q),
    tokens: TOKEN_COUNTS.find((count) => count === search.tokens),
  }),
  beforeLoad: ({ search }) => (search.user ? UserPage.preload?.() : undefined),
  component: lazyPage(() => import("./UsersPage"), "UsersPage"),
});
