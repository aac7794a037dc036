import { useState } from "react";
import { unwrap } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import {
  AcceptGrant,
  BlockSharer,
  GrantItems,
  RevokeGrant,
  type ListedGrantFragment,
} from "../../api/operations";
import { useScope, useSession } from "../../shell/session";
import { ConfirmButton } from "../../ui/ConfirmButton";
import { Checkbox } from "../../ui/Field";
import { ItemList } from "../../ui/Item";
import { Loaded } from "../../ui/States";
import { Time } from "../../ui/Time";
import styles from "./sharing.module.css";
import { text } from "./text";

const LISTED_ITEMS = 50;

/** Who shares what with whom, and until when. It opens to the items that it shares now. */
export function GrantRow({ grant }: { grant: ListedGrantFragment }) {
  const { principal } = useSession().caller;
  const [isOpen, setOpen] = useState(false);
  const canWrite = useScope("WRITE");
  const canEnd = !grant.sharedBy || grant.recipient !== null;
  return (
    <li className={styles.grant}>
      <div>
        <p>
          {grant.owner === principal ? (
            text.youShare
          ) : (
            <>
              <strong>{grant.owner}</strong> {text.shares}
            </>
          )}{" "}
          <strong>{grant.recipient === principal ? text.you : (grant.recipient ?? text.organization)}</strong>
          {grant.name && `: ${grant.name}`}
        </p>
        <p className={styles.muted}>
          {describeSelection(grant)}, {grant.includesSources ? text.withSources : text.withoutSources},{" "}
          {grant.validTo ? (
            <>
              {text.until} <Time value={grant.validTo} />
            </>
          ) : (
            text.untilRevoked
          )}
        </p>
        {grant.awaitsAcceptance && <p>{text.pending}</p>}
      </div>
      {canWrite && (
        <div>
          {grant.awaitsAcceptance && <AcceptButton id={grant.id} />}
          {canEnd ? <EndButton grant={grant} /> : <BlockButton sharer={grant.owner} />}
        </div>
      )}
      <details hidden={grant.awaitsAcceptance} onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>{text.itemCount(grant.sharedItems.totalCount)}</summary>
        {isOpen && <SharedItems id={grant.id} />}
      </details>
    </li>
  );
}

function describeSelection({
  itemIds,
  sharedKinds,
  sharedLabels,
  streamId,
  sharedStream,
}: ListedGrantFragment): string {
  if (itemIds.length) return text.chosen(itemIds.length);
  const kind = sharedKinds.length === 1 ? (sharedKinds[0] as "Memory" | "Fact") : "both";
  const stream = streamId && text.fromStream(sharedStream?.name);
  const labels = sharedLabels.length > 0 && text.withLabels(sharedLabels);
  return [text.kinds[kind], stream, labels].filter(Boolean).join(" ");
}

function EndButton({ grant: { id, sharedBy } }: { grant: ListedGrantFragment }) {
  const revoke = useWrite(RevokeGrant);
  const [block, setBlock] = useState(false);
  return (
    <ConfirmButton
      label={sharedBy ? text.decline : text.revoke}
      title={sharedBy ? text.declineTitle : text.revokeTitle}
      onConfirm={async () => unwrap((await revoke.mutateAsync({ input: { id, block } })).revokeGrant)}
    >
      <p>{sharedBy ? text.declineText : text.revokeText}</p>
      {sharedBy && (
        <Checkbox isSelected={block} onChange={setBlock}>
          {text.alsoBlock(sharedBy)}
        </Checkbox>
      )}
    </ConfirmButton>
  );
}

function AcceptButton({ id }: { id: string }) {
  const accept = useWrite(AcceptGrant);
  return (
    <ConfirmButton
      label={text.accept}
      title={text.acceptTitle}
      onConfirm={async () => unwrap((await accept.mutateAsync({ input: { id } })).acceptGrant)}
    >
      <p>{text.acceptText}</p>
    </ConfirmButton>
  );
}

/** For a grant to the organization, which no single recipient can end. */
function BlockButton({ sharer }: { sharer: string }) {
  const block = useWrite(BlockSharer);
  return (
    <ConfirmButton
      label={text.block}
      title={`${text.block} ${sharer}?`}
      onConfirm={async () => unwrap((await block.mutateAsync({ input: { sharer } })).blockSharer)}
    >
      <p>{text.blockText}</p>
    </ConfirmButton>
  );
}

function SharedItems({ id }: { id: string }) {
  return (
    <Loaded read={useRead(GrantItems, { id, first: LISTED_ITEMS })} lines={3}>
      {({ item }) =>
        item?.__typename === "AccessGrant" && (
          <>
            <ItemList items={item.sharedItems.nodes} />
            {item.sharedItems.totalCount > LISTED_ITEMS && (
              <p className={styles.muted}>{text.newest(LISTED_ITEMS)}</p>
            )}
          </>
        )
      }
    </Loaded>
  );
}
