import { useState } from "react";
import { unwrap } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import {
  Accounts,
  DeleteAccount,
  ResetAccount,
  UpdateAccount,
  type AccountDetailsFragment,
  type InvitationDetailsFragment,
} from "../../api/operations";
import { invitationUrl } from "../../shell/signIn/fragment";
import { ConfirmButton } from "../../ui/ConfirmButton";
import { Empty, Loaded } from "../../ui/States";
import { Time } from "../../ui/Time";
import { ChangeRightsButton, InviteDialog, type OnInvited } from "./AccountDialogs";
import styles from "./operate.module.css";
import { SecretDialog } from "./SecretDialog";
import { Table } from "./Table";
import { text } from "./text";

interface AccountProps {
  account: AccountDetailsFragment;
  onInvited: OnInvited;
}

/** The people of the tenant who sign in with a password. */
export function AccountsPanel() {
  const read = useRead(Accounts, {});
  const [invitation, setInvitation] = useState<InvitationDetailsFragment>();
  return (
    <Loaded read={read} lines={6}>
      {({ accounts }) => (
        <>
          <div className={styles.toolbar}>
            <p className={styles.meta}>{text.accountsHint}</p>
            <InviteDialog onInvited={setInvitation} />
          </div>
          {accounts.length ? (
            <Table
              columns={[text.name, text.role, text.state, text.signedIn]}
              hasActions
              label={text.accountTable}
            >
              {accounts.map((account) => (
                <AccountRow key={account.name} account={account} onInvited={setInvitation} />
              ))}
            </Table>
          ) : (
            <Empty title={text.noAccounts}>
              <p>{text.noAccountsHint}</p>
            </Empty>
          )}
          <SecretDialog
            secret={invitation && (invitation.url ?? invitationUrl(invitation.invitation))}
            texts={text.invitation(invitation?.account.name ?? "")}
            onClose={() => setInvitation(undefined)}
          />
        </>
      )}
    </Loaded>
  );
}

function AccountRow({ account, onInvited }: AccountProps) {
  const { name, principal, owners, role, disabled, hasPassword, invitationExpiresAt, signedInAt } = account;
  const linkUntil =
    invitationExpiresAt && new Date(invitationExpiresAt) > new Date() ? invitationExpiresAt : null;
  const stateWithoutPassword = linkUntil ? "invited" : "lapsed";
  const isRegistration = account.createdBy === principal && !signedInAt;
  const stateIfDisabled = isRegistration ? "pending" : "disabled";
  const state = disabled ? stateIfDisabled : hasPassword ? "active" : stateWithoutPassword;
  return (
    <tr>
      <th scope="row">
        {name}
        {principal !== name && <small>{`${text.actsAs} ${principal}`}</small>}
        {owners.length > 0 && <small>{`${text.actsFor} ${owners.join(", ")}`}</small>}
      </th>
      <td>{text.roles[role]}</td>
      <td className={styles.unbroken}>
        {text.accountStates[state]}
        {linkUntil && (
          <small>
            {text.linkUntil} <Time value={linkUntil} />
          </small>
        )}
      </td>
      <td className={styles.unbroken}>{signedInAt ? <Time value={signedInAt} /> : text.never}</td>
      <td className={styles.rowActions}>
        <AccountActions account={account} onInvited={onInvited} />
      </td>
    </tr>
  );
}

function AccountActions({ account, onInvited }: AccountProps) {
  const { name, disabled } = account;
  const reset = useWrite(ResetAccount);
  const update = useWrite(UpdateAccount);
  const remove = useWrite(DeleteAccount);
  return (
    <>
      {!disabled && (
        <ConfirmButton
          label={text.reset}
          title={text.resetTitle(name)}
          onConfirm={async () =>
            onInvited(unwrap((await reset.mutateAsync({ input: { name } })).resetAccount))
          }
        >
          <p>{text.resetText}</p>
        </ConfirmButton>
      )}
      <ChangeRightsButton account={account} />
      <ConfirmButton
        label={disabled ? text.enable : text.disable}
        title={disabled ? text.enableTitle(name) : text.disableTitle(name)}
        isDangerous={!disabled}
        onConfirm={async () =>
          unwrap((await update.mutateAsync({ input: { name, disabled: !disabled } })).updateAccount)
        }
      >
        <p>{disabled ? text.enableText : text.disableText}</p>
      </ConfirmButton>
      <ConfirmButton
        label={text.delete}
        title={text.deleteAccountTitle(name)}
        isDangerous
        onConfirm={async () => unwrap((await remove.mutateAsync({ input: { name } })).deleteAccount)}
      >
        <p>{text.deleteAccountText}</p>
      </ConfirmButton>
    </>
  );
}
