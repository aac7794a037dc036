import { useState } from "react";
import { changePassword } from "../../api/session";
import { TextField } from "../../ui/Field";
import { useSession } from "../session";
import { CredentialForm, NewPasswordFields } from "./forms";
import { text } from "./text";

/** The form with which somebody changes the password of their account `name`. */
export function ChangePassword({ name }: { name: string }) {
  const { caller, signIn, onPasswordChanged } = useSession();
  const [password, setPassword] = useState("");
  const [newPassword, setNewPassword] = useState("");
  const entry = { name, tenant: caller.tenant ?? undefined, password };
  return (
    <CredentialForm
      action={text.changePassword}
      refusal={text.wrongCurrentPassword}
      onSubmit={() => changePassword(entry, newPassword).then(onPasswordChanged)}
    >
      <p>{text.changeText}</p>
      {/* It tells a password manager which entry to update. */}
      <input hidden readOnly autoComplete="username" value={name} />
      <TextField
        label={text.currentPassword}
        type="password"
        autoComplete="current-password"
        autoFocus
        isRequired
        value={password}
        onChange={setPassword}
      />
      <NewPasswordFields
        minLength={signIn.minPasswordCharacters}
        value={newPassword}
        onChange={setNewPassword}
      />
    </CredentialForm>
  );
}
