import { unwrap } from "../../api/errors";
import { useWrite } from "../../api/hooks";
import { Blocks, UnblockSharer } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { useScope, useSession } from "../../shell/session";
import { Button } from "../../ui/Button";
import { ConfirmButton } from "../../ui/ConfirmButton";
import { Section } from "../../ui/Page";
import { ErrorPanel } from "../../ui/States";
import styles from "./sharing.module.css";
import { text } from "./text";

const PAGE_SIZE = 20;

/** The owners whose grants are blocked; nothing if there are none. */
export function BlockedSharers() {
  const { principal } = useSession().caller;
  const canWrite = useScope("WRITE");
  const unblock = useWrite(UnblockSharer);
  const pages = usePages(Blocks, {}, { size: PAGE_SIZE, connection: ({ blockedSharers }) => blockedSharers });
  if (pages.error) return <ErrorPanel error={pages.error} onRetry={() => void pages.refetch()} />;
  if (!pages.rows.length) return null;
  return (
    <Section title={text.blocked}>
      <ul className={styles.grants}>
        {pages.rows.map(({ id, owner: recipient, blockedOwner: sharer }) => (
          <li key={id} className={styles.grant}>
            <p>
              <strong>{sharer}</strong> {text.isBlockedBy} {recipient === principal ? text.you : recipient}
            </p>
            {canWrite && sharer && (
              <ConfirmButton
                label={text.unblock}
                title={`${text.unblock} ${sharer}?`}
                onConfirm={async () =>
                  unwrap((await unblock.mutateAsync({ input: { sharer, recipient } })).unblockSharer)
                }
              >
                <p>{text.unblockText}</p>
              </ConfirmButton>
            )}
          </li>
        ))}
      </ul>
      {pages.hasNextPage && (
        <p className={styles.more}>
          <Button isPending={pages.isFetchingNextPage} onPress={() => void pages.fetchNextPage()}>
            {text.more}
          </Button>
        </p>
      )}
    </Section>
  );
}
