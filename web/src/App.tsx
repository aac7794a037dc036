import { useQuery, useQueryClient } from "@tanstack/react-query";
import { RouterProvider } from "@tanstack/react-router";
import { useState } from "react";
import type { ApiError } from "./api/errors";
import { loadSession, viewedPrincipal, type AccountName, type Session } from "./api/session";
import { closeConnections } from "./api/subscribe";
import { NoticeProvider } from "./curation/UndoBar";
import { router } from "./router";
import { SessionContext } from "./shell/session";
import { useInvitation } from "./shell/signIn/fragment";
import { Invitation } from "./shell/signIn/Invitation";
import { SignIn } from "./shell/signIn/SignIn";
import { callerAs } from "./shell/UserView";
import { ErrorPanel } from "./ui/States";

const SESSION_KEY = ["session"];
const EXAMPLES_POLL_MS = 2000;

/** The console: the sign-in form until the caller is known, then the pages. */
export function App() {
  const queryClient = useQueryClient();
  const session = useQuery<Session, ApiError>({
    queryKey: SESSION_KEY,
    queryFn: loadSession,
    staleTime: Infinity,
    refetchInterval: ({ state }) => (state.data?.isLoadingExamples ? EXAMPLES_POLL_MS : false),
  });
  const invitation = useInvitation();
  const [changedAccount, setChangedAccount] = useState<AccountName>();

  if (session.error) return <ErrorPanel error={session.error} onRetry={() => void session.refetch()} />;
  if (!session.data) return null;
  const { caller, signIn } = session.data;
  if (invitation) return <Invitation key={invitation} token={invitation} methods={signIn} />;
  if (!caller) {
    const onSignedIn = (created: Session) => {
      setChangedAccount(undefined);
      queryClient.setQueryData(SESSION_KEY, created);
    };
    return <SignIn methods={signIn} changedAccount={changedAccount} onSignedIn={onSignedIn} />;
  }
  const reload = () => void queryClient.resetQueries();
  const onPasswordChanged = (account: AccountName) => {
    closeConnections();
    setChangedAccount(account);
    reload();
  };
  const shownCaller = viewedPrincipal ? callerAs(caller, viewedPrincipal) : caller;
  return (
    <SessionContext value={{ ...session.data, caller: shownCaller, reload, onPasswordChanged }}>
      <NoticeProvider>
        <RouterProvider router={router} />
      </NoticeProvider>
    </SessionContext>
  );
}
