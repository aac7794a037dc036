import { useState } from "react";
import { unwrap } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import { Keys, RevokeKey, RotateKey, type KeyDetailsFragment } from "../../api/operations";
import { Checkbox, Select } from "../../ui/Field";
import { Empty, Loaded } from "../../ui/States";
import { Time } from "../../ui/Time";
import { ConfirmButton } from "../../ui/ConfirmButton";
import { CreateKeyDialog } from "./CreateKeyDialog";
import { keyEnd } from "./keyEnd";
import styles from "./operate.module.css";
import { SecretDialog } from "./SecretDialog";
import { Table } from "./Table";
import { text } from "./text";

/** The API keys of the tenant. */
export function KeysPanel() {
  const read = useRead(Keys, {});
  const [secret, setSecret] = useState<string>();
  const [showsEnded, setShowsEnded] = useState(false);
  return (
    <Loaded read={read} lines={6}>
      {({ keys }) => {
        const now = new Date();
        const shownKeys = showsEnded ? keys : keys.filter((key) => !keyEnd(key, now));
        return (
          <>
            <div className={styles.toolbar}>
              <Checkbox isSelected={showsEnded} onChange={setShowsEnded}>
                {text.showEnded}
              </Checkbox>
              <CreateKeyDialog onCreated={setSecret} />
            </div>
            {shownKeys.length ? (
              <Table
                columns={[text.name, text.principal, text.role, text.used, text.expires]}
                hasActions
                label={text.keyTable}
              >
                {shownKeys.map((key) => (
                  <KeyRow key={key.id} apiKey={key} end={keyEnd(key, now)} onRotated={setSecret} />
                ))}
              </Table>
            ) : (
              <Empty title={text.noKeys}>
                <p>{text.noKeysHint}</p>
              </Empty>
            )}
            <SecretDialog secret={secret} onClose={() => setSecret(undefined)} />
          </>
        );
      }}
    </Loaded>
  );
}

function KeyRow({
  apiKey,
  end,
  onRotated,
}: {
  apiKey: KeyDetailsFragment;
  end: ReturnType<typeof keyEnd>;
  onRotated: (secret: string) => void;
}) {
  const { id, name, principal, owners, role, tenant, usedAt, expiresAt } = apiKey;
  return (
    <tr data-ended={end ?? undefined}>
      <th scope="row">
        {name}
        <small>{id}</small>
      </th>
      <td>
        {principal}
        {owners.length > 0 && <small>{`${text.actsFor} ${owners.join(", ")}`}</small>}
      </td>
      <td>
        {text.roles[role]}
        {tenant === null && <small>{text.allTenants}</small>}
      </td>
      <td>{usedAt ? <Time value={usedAt} /> : text.never}</td>
      <td>{end ? text[end] : expiresAt ? <Time value={expiresAt} /> : text.never}</td>
      <td className={styles.rowActions}>
        {!end && (
          <>
            <RotateButton id={id} name={name} onRotated={onRotated} />
            <RevokeButton id={id} name={name} />
          </>
        )}
      </td>
    </tr>
  );
}

function RotateButton({
  id,
  name,
  onRotated,
}: {
  id: string;
  name: string;
  onRotated: (secret: string) => void;
}) {
  const [overlap, setOverlap] = useState<keyof typeof text.overlaps>("86400");
  const rotate = useWrite(RotateKey);
  return (
    <ConfirmButton
      label={text.rotate}
      title={text.rotateTitle(name)}
      onConfirm={async () => {
        const input = { id, overlapSeconds: Number(overlap) };
        onRotated(unwrap((await rotate.mutateAsync({ input })).rotateKey).secret);
      }}
    >
      <p>{text.rotateText}</p>
      <Select label={text.overlap} options={text.overlaps} value={overlap} onChange={setOverlap} />
    </ConfirmButton>
  );
}

function RevokeButton({ id, name }: { id: string; name: string }) {
  const revoke = useWrite(RevokeKey);
  return (
    <ConfirmButton
      label={text.revoke}
      title={text.revokeTitle(name)}
      isDangerous
      onConfirm={async () => unwrap((await revoke.mutateAsync({ input: { id } })).revokeKey)}
    >
      <p>{text.revokeText}</p>
    </ConfirmButton>
  );
}
