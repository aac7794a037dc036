import { useMutation } from "@tanstack/react-query";
import { useState, type ReactNode } from "react";
import { Form } from "react-aria-components";
import { ApiError } from "../../api/errors";
import { Button } from "../../ui/Button";
import { TextField } from "../../ui/Field";
import { ErrorPanel } from "../../ui/States";
import styles from "./signIn.module.css";
import { text } from "./text";

interface CredentialFormProps {
  /** Text of the button. */
  action: string;
  /** What to show if the credentials are refused. The server's message is for programs. */
  refusal?: string;
  onSubmit: () => Promise<unknown>;
  children: ReactNode;
}

/** A form with its button and its error. */
export function CredentialForm({ action, refusal, onSubmit, children }: CredentialFormProps) {
  const attempt = useMutation<unknown, ApiError>({ mutationFn: onSubmit, gcTime: 0 });
  return (
    <Form
      className={styles.form}
      onSubmit={(event) => {
        event.preventDefault();
        attempt.mutate();
      }}
    >
      {children}
      {attempt.error && <ErrorPanel error={describeRefusal(attempt.error, refusal)} />}
      <Button type="submit" emphasis="primary" isPending={attempt.isPending}>
        {action}
      </Button>
    </Form>
  );
}

/** Return the error, with the text `refusal` if it is about wrong credentials. */
export function describeRefusal(error: ApiError, refusal: string | undefined): ApiError {
  return refusal && error.code === "UNAUTHENTICATED" ? new ApiError(refusal, error.code) : error;
}

interface NewPasswordProps {
  minLength: number;
  value: string;
  onChange: (password: string) => void;
  autoFocus?: boolean;
}

/** The two fields of a new password. The form is not sent while they differ. */
export function NewPasswordFields({ minLength, value, onChange, autoFocus }: NewPasswordProps) {
  const [repeated, setRepeated] = useState("");
  const common = { type: "password", autoComplete: "new-password", isRequired: true };
  return (
    <>
      <TextField
        {...common}
        label={text.newPassword}
        hint={text.newPasswordHint(minLength)}
        minLength={minLength}
        autoFocus={autoFocus}
        value={value}
        onChange={onChange}
      />
      <TextField
        {...common}
        label={text.repeatPassword}
        value={repeated}
        onChange={setRepeated}
        validate={(entry) => (entry === value ? null : text.passwordsDiffer)}
      />
    </>
  );
}
