import { getRouteApi } from "@tanstack/react-router";
import { useState } from "react";
import { Grants } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { useScope } from "../../shell/session";
import { Button } from "../../ui/Button";
import { Page, Section } from "../../ui/Page";
import { Empty, ErrorPanel, Skeleton } from "../../ui/States";
import { BlockedSharers } from "./BlockedSharers";
import { GrantRow } from "./GrantRow";
import { ShareDialog } from "./ShareDialog";
import styles from "./sharing.module.css";
import { text } from "./text";

const PAGE_SIZE = 20;

const route = getRouteApi("/sharing");

/** The grants in force: those of the caller, and those to it. An administrator sees all of them. */
export function SharingPage() {
  const { item, owner } = route.useSearch();
  const navigate = route.useNavigate();
  const [isOpen, setOpen] = useState(false);
  const canWrite = useScope("WRITE");
  const isAdmin = useScope("ADMIN");
  const close = () => {
    setOpen(false);
    void navigate({ search: (old) => ({ ...old, item: undefined, owner: undefined }), replace: true });
  };
  return (
    <Page
      title={text.title}
      actions={
        canWrite && (
          <Button emphasis="primary" onPress={() => setOpen(true)}>
            {text.share}…
          </Button>
        )
      }
    >
      <Section title={isAdmin ? text.all : text.made}>
        <GrantList isReceived={false} />
      </Section>
      {!isAdmin && (
        <Section title={text.received}>
          <GrantList isReceived />
        </Section>
      )}
      <BlockedSharers />
      {canWrite && (isOpen || item) && <ShareDialog itemId={item} initialOwner={owner} onClose={close} />}
    </Page>
  );
}

function GrantList({ isReceived }: { isReceived: boolean }) {
  const pages = usePages(
    Grants,
    { received: isReceived },
    { size: PAGE_SIZE, connection: ({ grants }) => grants },
  );
  if (pages.error) return <ErrorPanel error={pages.error} onRetry={() => void pages.refetch()} />;
  if (!pages.first) return <Skeleton lines={3} />;
  if (!pages.rows.length)
    return (
      <Empty title={isReceived ? text.noneReceived : text.noneMade}>
        {!isReceived && <p>{text.noneMadeHint}</p>}
      </Empty>
    );
  return (
    <>
      <ul className={styles.grants}>
        {pages.rows.map((grant) => (
          <GrantRow key={grant.id} grant={grant} />
        ))}
      </ul>
      {pages.hasNextPage && (
        <p className={styles.more}>
          <Button isPending={pages.isFetchingNextPage} onPress={() => void pages.fetchNextPage()}>
            {text.more}
          </Button>
        </p>
      )}
    </>
  );
}
