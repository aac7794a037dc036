import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { Form } from "react-aria-components";
import { unwrap, type ApiError } from "../../api/errors";
import { useWrite } from "../../api/hooks";
import { CreateKey, type CreateKeyInput } from "../../api/operations";
import { Button } from "../../ui/Button";
import { Select, TextField } from "../../ui/Field";
import { Dialog, DialogButtons } from "../../ui/Overlay";
import styles from "./operate.module.css";
import { splitNames } from "./splitNames";
import { text } from "./text";

const DAY_MS = 86_400_000;

/** The button and the form that create an API key. `onCreated` receives its secret. */
export function CreateKeyDialog({ onCreated }: { onCreated: (secret: string) => void }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <Dialog
      title={text.createKey}
      isOpen={isOpen}
      onOpenChange={setOpen}
      trigger={<Button emphasis="primary">{text.createKey}</Button>}
    >
      <KeyForm
        onCreated={(secret) => {
          setOpen(false);
          onCreated(secret);
        }}
      />
    </Dialog>
  );
}

function KeyForm({ onCreated }: { onCreated: (secret: string) => void }) {
  const [name, setName] = useState("");
  const [principal, setPrincipal] = useState("");
  const [kind, setKind] = useState<keyof typeof text.kinds>("AGENT");
  const [role, setRole] = useState<keyof typeof text.roles>("USER");
  const [owners, setOwners] = useState("");
  const [days, setDays] = useState<keyof typeof text.lifetimes>("0");
  const write = useWrite(CreateKey);
  const create = useMutation<string, ApiError, CreateKeyInput>({
    mutationFn: async (input) => unwrap((await write.mutateAsync({ input })).createKey).secret,
    onSuccess: onCreated,
  });
  return (
    <Form
      className={styles.form}
      onSubmit={(event) => {
        event.preventDefault();
        create.mutate({
          name: name.trim(),
          principal: principal.trim(),
          kind,
          role,
          owners: splitNames(owners),
          expiresAt: days === "0" ? null : new Date(Date.now() + Number(days) * DAY_MS).toISOString(),
        });
      }}
    >
      <TextField
        label={text.name}
        hint={text.nameHint}
        value={name}
        onChange={setName}
        isRequired
        autoFocus
      />
      <Select label={text.kind} options={text.kinds} value={kind} onChange={setKind} />
      <TextField
        label={text.principal}
        hint={text.principalHint}
        value={principal}
        onChange={setPrincipal}
        isRequired
      />
      <div>
        <Select label={text.role} options={text.roles} value={role} onChange={setRole} />
        <p className={styles.meta}>{text.roleHint[role]}</p>
      </div>
      <TextField label={text.owners} hint={text.ownersHint} value={owners} onChange={setOwners} />
      <Select label={text.lifetime} options={text.lifetimes} value={days} onChange={setDays} />
      <DialogButtons error={create.error}>
        <Button type="submit" emphasis="primary" isPending={create.isPending}>
          {text.create}
        </Button>
      </DialogButtons>
    </Form>
  );
}
