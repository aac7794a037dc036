import { createContext, use } from "react";
import { signOut, type AccountName, type Caller, type Scope, type Session } from "../api/session";
import { closeConnections } from "../api/subscribe";
import { PAGES } from "./pages";

interface SessionState extends Session {
  caller: Caller;
  /** Load the session again, for example after signing out. */
  reload: () => void;
  /** Show the sign-in form for an account whose sessions have ended with its old password. */
  onPasswordChanged: (account: AccountName) => void;
}

export const SessionContext = createContext<SessionState | null>(null);

/** Return the session of the page. */
export function useSession(): SessionState {
  const session = use(SessionContext);
  if (!session) throw new Error("useSession is used outside of the session");
  return session;
}

/** Return whether the caller has a scope. What a caller may not do isn't offered. */
export function useScope(scope: Scope): boolean {
  return useSession().caller.scopes.includes(scope);
}

/** Return whether the caller has a user's own key or account, and so gets their page in place of the operator's menu. */
export function useIsEndUser(): boolean {
  return useSession().caller.role === "USER";
}

/** Return the pages that the caller may use, in the order of the navigation. */
export function usePageLinks(): (typeof PAGES)[number][] {
  const { caller, inCluster } = useSession();
  return PAGES.filter(
    (page) =>
      caller.scopes.includes(page.scope) &&
      (!("isForCluster" in page) || (inCluster && caller.tenant === null)),
  );
}

/** Return a function that ends the session and shows the sign-in form. */
export function useSignOut(): () => void {
  const { reload } = useSession();
  return () => {
    void signOut().then(() => {
      closeConnections();
      reload();
    });
  };
}
