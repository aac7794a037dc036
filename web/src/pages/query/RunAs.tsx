import { useNavigate, useSearch } from "@tanstack/react-router";
import { useState, type FormEvent, type ReactNode } from "react";
import { asEndUser, splitTenant, TenantContext, useTenant } from "../../api/tenant";
import { useSession } from "../../shell/session";
import styles from "../../shell/shell.module.css";
import { Button } from "../../ui/Button";
import { TextField } from "../../ui/Field";
import { Popover } from "../../ui/Overlay";
import { Page } from "../../ui/Page";
import { Empty } from "../../ui/States";
import { text } from "./text";

function useMayChooseUser(): boolean {
  const { scopes, role } = useSession().caller;
  return scopes.includes("ADMIN") || role === "SERVICE";
}

function useChooseUser(): (user: string | undefined) => void {
  const navigate = useNavigate({ from: "/query" });
  return (runAs) => void navigate({ search: (old) => ({ ...old, runAs }) });
}

/** Send all requests of the children as the end user whom the address names, if any, and say so. */
export function AsChosenUser({ children }: { children: ReactNode }) {
  const { runAs } = useSearch({ from: "/query" });
  const { principal } = useSession().caller;
  const tenant = useTenant();
  const mayChoose = useMayChooseUser();
  const choose = useChooseUser();
  if (!runAs) return children;

  const back = (
    <Button emphasis="quiet" onPress={() => choose(undefined)}>
      {text.ownRights}
    </Button>
  );
  // For the server, callers who name themselves remain staff.
  if (!mayChoose || runAs === principal)
    return (
      <Page title={text.title}>
        <Empty title={`${text.cannotRunAs(runAs)} ${mayChoose ? text.ownName : text.notAllowed}`}>
          {back}
        </Empty>
      </Page>
    );
  // The key discards the results of the user before.
  return (
    <TenantContext key={runAs} value={asEndUser(tenant, runAs)}>
      <p className={styles.past} role="status">
        {text.runsAs(runAs)}
        {back}
      </p>
      {children}
    </TenantContext>
  );
}

/** Exempt the children from `AsChosenUser`: saved queries are the caller's, and don't belong in the user's data. */
export function AsCaller({ children }: { children: ReactNode }) {
  const tenant = useTenant();
  const { name, endUser } = splitTenant(tenant);
  return <TenantContext value={endUser ? name : tenant}>{children}</TenantContext>;
}

/** The choice of the user as whom queries run. */
export function RunAsButton() {
  const [user, setUser] = useState("");
  const choose = useChooseUser();
  if (!useMayChooseUser()) return null;

  function submit(event: FormEvent) {
    event.preventDefault();
    choose(user.trim());
  }
  return (
    <Popover label={text.chooseUserTitle} trigger={<Button>{text.chooseUser}</Button>}>
      <form onSubmit={submit}>
        <TextField label={text.userId} hint={text.userHint} value={user} onChange={setUser} autoFocus />
        <Button type="submit" isDisabled={!user.trim()}>
          {text.useUser}
        </Button>
      </form>
    </Popover>
  );
}
