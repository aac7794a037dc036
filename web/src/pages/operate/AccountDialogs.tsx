import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { Form } from "react-aria-components";
import { unwrap, type ApiError } from "../../api/errors";
import { useWrite } from "../../api/hooks";
import {
  InviteAccount,
  UpdateAccount,
  type AccountDetailsFragment,
  type InvitationDetailsFragment,
} from "../../api/operations";
import { Button } from "../../ui/Button";
import { ConfirmButton } from "../../ui/ConfirmButton";
import { Select, TextField } from "../../ui/Field";
import { Dialog, DialogButtons } from "../../ui/Overlay";
import styles from "./operate.module.css";
import { splitNames } from "./splitNames";
import { text } from "./text";

export type OnInvited = (invitation: InvitationDetailsFragment) => void;

interface Rights {
  role: keyof typeof text.roles;
  owners: string;
}

/** The button and the form that create an account with an invitation. */
export function InviteDialog({ onInvited }: { onInvited: OnInvited }) {
  return (
    <Dialog title={text.invitePerson} trigger={<Button emphasis="primary">{text.invitePerson}</Button>}>
      {(close) => (
        <InviteForm
          onInvited={(invitation) => {
            close();
            onInvited(invitation);
          }}
        />
      )}
    </Dialog>
  );
}

function InviteForm({ onInvited }: { onInvited: OnInvited }) {
  const [name, setName] = useState("");
  const [rights, setRights] = useState<Rights>({ role: "USER", owners: "" });
  const write = useWrite(InviteAccount);
  const invite = useMutation<InvitationDetailsFragment, ApiError>({
    mutationFn: async () => {
      const input = { name: name.trim(), role: rights.role, owners: splitNames(rights.owners) };
      return unwrap((await write.mutateAsync({ input })).inviteAccount);
    },
    onSuccess: onInvited,
  });
  return (
    <Form
      className={styles.form}
      onSubmit={(event) => {
        event.preventDefault();
        invite.mutate();
      }}
    >
      <TextField
        label={text.name}
        hint={text.accountNameHint}
        value={name}
        onChange={setName}
        isRequired
        autoFocus
      />
      <RightsFields rights={rights} onChange={setRights} />
      <DialogButtons error={invite.error}>
        <Button type="submit" emphasis="primary" isPending={invite.isPending}>
          {text.invite}
        </Button>
      </DialogButtons>
    </Form>
  );
}

/** The button and the form that change the role and the owners of an account. */
export function ChangeRightsButton({ account: { name, role, owners } }: { account: AccountDetailsFragment }) {
  const [edited, setEdited] = useState<Rights>();
  const rights = edited ?? { role, owners: owners.join(", ") };
  const update = useWrite(UpdateAccount);
  return (
    <ConfirmButton
      label={text.change}
      title={text.changeTitle(name)}
      onConfirm={async () => {
        // The name of an owner may contain a comma, so the list is sent only if it was edited.
        const newOwners = rights.owners === owners.join(", ") ? null : splitNames(rights.owners);
        unwrap(
          (await update.mutateAsync({ input: { name, role: rights.role, owners: newOwners } })).updateAccount,
        );
        setEdited(undefined);
      }}
    >
      <p>{text.changeText}</p>
      <RightsFields rights={rights} onChange={setEdited} />
    </ConfirmButton>
  );
}

function RightsFields({ rights, onChange }: { rights: Rights; onChange: (rights: Rights) => void }) {
  return (
    <>
      <div>
        <Select
          label={text.role}
          options={text.roles}
          value={rights.role}
          onChange={(role) => onChange({ ...rights, role })}
        />
        <p className={styles.meta}>{text.roleHint[rights.role]}</p>
      </div>
      <TextField
        label={text.owners}
        hint={text.ownersHint}
        value={rights.owners}
        onChange={(owners) => onChange({ ...rights, owners })}
      />
    </>
  );
}
