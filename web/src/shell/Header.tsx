import { Link, useMatch, useNavigate } from "@tanstack/react-router";
import { CircleUser, Search } from "lucide-react";
import { useRef, useState, type FormEvent, type KeyboardEvent } from "react";
import { Button } from "../ui/Button";
import { Select } from "../ui/Field";
import { Dialog, Popover } from "../ui/Overlay";
import { useIsEndUser, useScope, useSession, useSignOut } from "./session";
import styles from "./shell.module.css";
import { ChangePassword } from "./signIn/ChangePassword";
import { text } from "./text";
import { applyTheme, storedTheme, type Theme } from "./theme";
import { TimeControl } from "./TimeControl";
import { UserViewForm } from "./UserView";
import { focusContent, SEARCH_FIELD } from "./useShortcuts";

/** The bar above all pages. `tenants` are those that the caller may open. */
export function Header({ tenant, tenants }: { tenant: string | undefined; tenants: string[] }) {
  const navigate = useNavigate();
  if (useIsEndUser())
    return (
      <header className={styles.header}>
        <span className={styles.product}>{text.product}</span>
        <nav aria-label={text.pages} className={styles.search}>
          <Link to="/users" className={styles.page}>
            {text.ownPage}
          </Link>
          <Link to="/sharing" className={styles.page}>
            {text.sharing}
          </Link>
        </nav>
        <Account />
      </header>
    );
  return (
    <header className={styles.header}>
      <Link to="/" className={styles.product}>
        {text.product}
      </Link>
      {tenant && tenants.length <= 1 && (
        <span className={styles.tenant} title={text.tenant}>
          {tenant}
        </span>
      )}
      {tenant && tenants.length > 1 && (
        <Select
          label={text.tenant}
          isLabelHidden
          options={Object.fromEntries(tenants.map((name) => [name, name]))}
          value={tenant}
          onChange={(name) => void navigate({ to: "/", search: { tenant: name, partition: undefined } })}
        />
      )}
      <SearchField />
      <TimeControl />
      <Account />
    </header>
  );
}

/** The field for questions. The page Ask has its own. */
function SearchField() {
  const navigate = useNavigate();
  const isHome = useMatch({ from: "/", shouldThrow: false }) !== undefined;
  const isAsk = useMatch({ from: "/ask", shouldThrow: false }) !== undefined;
  const field = useRef<HTMLInputElement>(null);
  if (isAsk) return <span className={styles.search} />;

  function search(event: FormEvent<HTMLFormElement>) {
    event.preventDefault();
    const q = field.current?.value.trim();
    if (!q) return;
    void navigate({ to: "/ask", search: { q } });
    focusContent();
  }
  function handleKey(event: KeyboardEvent<HTMLInputElement>) {
    if (event.currentTarget.value) return;
    // The field may have the focus already when somebody presses the key for it.
    if (event.key === "/") event.preventDefault();
    else if (event.key === "Escape") focusContent();
  }
  return (
    <form role="search" className={styles.search} onSubmit={search}>
      <Search size={16} aria-hidden />
      <input
        ref={field}
        id={SEARCH_FIELD}
        type="search"
        autoComplete="off"
        autoFocus={isHome}
        aria-label={text.search}
        placeholder={text.searchHint}
        onKeyDown={handleKey}
      />
    </form>
  );
}

function Account() {
  const { caller, account, authorization, version } = useSession();
  const signOut = useSignOut();
  const isAdministrator = useScope("ADMIN");
  const [theme, setTheme] = useState(storedTheme);
  const [isChangingPassword, setChangingPassword] = useState(false);
  return (
    <>
      <Popover
        label={text.account}
        trigger={
          <Button emphasis="quiet" aria-label={text.account}>
            <CircleUser size={18} aria-hidden />
          </Button>
        }
      >
        {(close) => (
          <>
            <p>
              {account ?? caller.principal}
              <br />
              <small>
                {caller.role.toLowerCase()} · MemQL {version}
              </small>
            </p>
            <Select<Theme>
              label={text.theme}
              options={text.themes}
              value={theme}
              onChange={(selected) => {
                applyTheme(selected);
                setTheme(selected);
              }}
            />
            {isAdministrator && <UserViewForm />}
            {account && (
              <Button
                onPress={() => {
                  close();
                  setChangingPassword(true);
                }}
              >
                {text.changePassword}
              </Button>
            )}
            {authorization && <Button onPress={signOut}>{text.signOut}</Button>}
          </>
        )}
      </Popover>
      {account && (
        <Dialog title={text.changePassword} isOpen={isChangingPassword} onOpenChange={setChangingPassword}>
          <ChangePassword name={account} />
        </Dialog>
      )}
    </>
  );
}
