/** What the address of the page says after its `#`: an invitation, or why a single sign-on failed. */
import { useSyncExternalStore } from "react";

function readFragment(name: string): string | undefined {
  return new URLSearchParams(location.hash.slice(1)).get(name) ?? undefined;
}

function onFragmentChange(notify: () => void): () => void {
  addEventListener("hashchange", notify);
  return () => removeEventListener("hashchange", notify);
}

/** Return the token of the invitation in the address. A link that is pasted into an open page doesn't load it again. */
export function useInvitation(): string | undefined {
  return useSyncExternalStore(onFragmentChange, () => readFragment("invitation"));
}

/** Return the link of an invitation, at the address of this console. */
export function invitationUrl(token: string): string {
  return `${document.baseURI}#invitation=${token}`;
}

/** Return the code with which the server has sent the browser back from a single sign-on that failed. */
export function readSignInError(): string | undefined {
  return readFragment("signInError");
}

/** Remove the fragment from the address. */
export function clearFragment() {
  history.replaceState(history.state, "", location.pathname + location.search);
}
