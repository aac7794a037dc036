import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import type { ApiError } from "../../api/errors";
import { sendInvitation, signInWithPassword, type AccountName, type SignInMethods } from "../../api/session";
import { Button } from "../../ui/Button";
import { TextField } from "../../ui/Field";
import { ErrorPanel, Skeleton } from "../../ui/States";
import { CredentialForm, describeRefusal, NewPasswordFields } from "./forms";
import styles from "./signIn.module.css";
import { text } from "./text";

/** The page of an invitation's link: the person chooses a password, and is signed in with it. */
export function Invitation({ token, methods }: { token: string; methods: SignInMethods }) {
  const [password, setPassword] = useState("");
  const { data: account, error } = useQuery<AccountName, ApiError>({
    queryKey: ["invitation", token],
    queryFn: () => sendInvitation(token),
    staleTime: Infinity,
  });

  async function accept() {
    const invited = await sendInvitation(token, password);
    // The invitation is used up. If signing in fails, the sign-in form is the place to try again.
    await signInWithPassword({ ...invited, password }).finally(() => leave(invited.tenant));
  }
  return (
    <main className={styles.page}>
      <h1>{text.invitationTitle}</h1>
      {!account && !error && <Skeleton />}
      {error && (
        <>
          <ErrorPanel error={describeRefusal(error, text.unknownInvitation)} />
          <Button onPress={() => leave(undefined)}>{text.toSignIn}</Button>
        </>
      )}
      {account && (
        <CredentialForm action={text.accept} refusal={text.unknownInvitation} onSubmit={accept}>
          <TextField
            label={text.name}
            hint={text.invitationTenant(account.tenant ?? "")}
            autoComplete="username"
            isReadOnly
            value={account.name}
          />
          <NewPasswordFields
            minLength={methods.minPasswordCharacters}
            autoFocus
            value={password}
            onChange={setPassword}
          />
        </CredentialForm>
      )}
    </main>
  );
}

/** Load the console anew, since the tab may have shown the data of somebody else. The link leaves its history. */
function leave(tenant: string | undefined) {
  location.replace(document.baseURI + (tenant ? `?${new URLSearchParams({ tenant }).toString()}` : ""));
}
