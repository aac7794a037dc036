import { useEffect, useState } from "react";
import { ApiError } from "../../api/errors";
import {
  register,
  signIn,
  signInWithPassword,
  type AccountName,
  type Session,
  type SignInMethods,
} from "../../api/session";
import { Button } from "../../ui/Button";
import { TextField } from "../../ui/Field";
import { ErrorPanel } from "../../ui/States";
import { CredentialForm, NewPasswordFields } from "./forms";
import { clearFragment, readSignInError } from "./fragment";
import styles from "./signIn.module.css";
import { text } from "./text";

type OnSignedIn = (session: Session) => void;

interface SignInProps {
  methods: SignInMethods;
  /** The account whose password was just changed. */
  changedAccount: AccountName | undefined;
  onSignedIn: OnSignedIn;
}

/** Offer the ways to sign in that the server has. It answers each with a cookie, so the page stores no secret. */
export function SignIn({ methods, changedAccount, onSignedIn }: SignInProps) {
  const { password, singleSignOn, registration } = methods;
  const formWithoutPassword = singleSignOn ? undefined : "key";
  const [form, setForm] = useState<"password" | "key" | "register" | undefined>(
    password ? "password" : formWithoutPassword,
  );
  const [account, setAccount] = useState(changedAccount);
  const [notice, setNotice] = useState<string | undefined>(changedAccount && text.passwordChanged);
  const [errorCode] = useState(readSignInError);
  useEffect(() => {
    if (errorCode) clearFragment();
  }, [errorCode]);

  function renderSwitch(target: typeof form, label: string) {
    const show = () => {
      setNotice(undefined);
      setForm(target);
    };
    return (
      form !== target && (
        <Button emphasis="quiet" onPress={show}>
          {label}
        </Button>
      )
    );
  }
  function onRegistered(name: string, needsApproval: boolean) {
    setAccount({ name });
    setNotice(text.registered[needsApproval ? "approval" : "open"]);
    setForm("password");
  }
  return (
    <main className={styles.page}>
      <h1>{form === "register" ? text.register : text.title}</h1>
      {notice && (
        <p role="status" className={styles.notice}>
          {notice}
        </p>
      )}
      {errorCode && (
        <ErrorPanel
          error={new ApiError(text.singleSignOnErrors.get(errorCode) ?? text.singleSignOnFailed, errorCode)}
        />
      )}
      {singleSignOn && form !== "register" && (
        <>
          <Button emphasis={form ? "normal" : "primary"} onPress={() => startSingleSignOn(singleSignOn.url)}>
            {text.continueWith(singleSignOn.label)}
          </Button>
          {form && <p className={styles.separator}>{text.or}</p>}
        </>
      )}
      {form === "password" && <PasswordForm account={account} onSignedIn={onSignedIn} />}
      {form === "key" && <KeyForm onSignedIn={onSignedIn} />}
      {form === "register" && <RegisterForm methods={methods} onRegistered={onRegistered} />}
      <div className={styles.switches}>
        {password && renderSwitch("password", text.usePassword)}
        {renderSwitch("key", text.useKey)}
        {registration !== "off" && renderSwitch("register", text.register)}
      </div>
    </main>
  );
}

/** Go to the provider, and afterwards back to the address that is open now. */
function startSingleSignOn(url: string) {
  const next = `/${location.pathname.slice(new URL(document.baseURI).pathname.length)}${location.search}`;
  location.assign(`${url}?${new URLSearchParams({ next }).toString()}`);
}

function PasswordForm({ account, onSignedIn }: { account: AccountName | undefined; onSignedIn: OnSignedIn }) {
  const [name, setName] = useState(account?.name ?? "");
  const [password, setPassword] = useState("");
  const [tenant, setTenant] = useState(
    (account ? account.tenant : new URLSearchParams(location.search).get("tenant")) ?? "",
  );
  return (
    <CredentialForm
      action={text.signIn}
      refusal={text.wrongPassword}
      onSubmit={() =>
        signInWithPassword({ name: name.trim(), password, tenant: tenant.trim() }).then(onSignedIn)
      }
    >
      <TextField
        label={text.name}
        autoComplete="username"
        autoFocus={!account}
        isRequired
        value={name}
        onChange={setName}
      />
      <TextField
        label={text.password}
        hint={text.passwordHint}
        type="password"
        autoComplete="current-password"
        autoFocus={account !== undefined}
        isRequired
        value={password}
        onChange={setPassword}
      />
      <TextField
        label={text.tenant}
        hint={text.tenantHint}
        autoComplete="off"
        value={tenant}
        onChange={setTenant}
      />
    </CredentialForm>
  );
}

function KeyForm({ onSignedIn }: { onSignedIn: OnSignedIn }) {
  const [key, setKey] = useState("");
  return (
    <CredentialForm
      action={text.signIn}
      refusal={text.wrongKey}
      onSubmit={() => signIn(key.trim()).then(onSignedIn)}
    >
      <TextField
        label={text.key}
        hint={text.keyHint}
        type="password"
        autoComplete="current-password"
        autoFocus
        isRequired
        value={key}
        onChange={setKey}
      />
    </CredentialForm>
  );
}

function RegisterForm({
  methods,
  onRegistered,
}: {
  methods: SignInMethods;
  onRegistered: (name: string, needsApproval: boolean) => void;
}) {
  const [name, setName] = useState("");
  const [password, setPassword] = useState("");
  return (
    <CredentialForm
      action={text.create}
      onSubmit={async () => onRegistered(name.trim(), (await register(name.trim(), password)).needsApproval)}
    >
      <TextField
        label={text.name}
        autoComplete="username"
        autoFocus
        isRequired
        value={name}
        onChange={setName}
      />
      <NewPasswordFields minLength={methods.minPasswordCharacters} value={password} onChange={setPassword} />
    </CredentialForm>
  );
}
