import { useState } from "react";
import { Documents } from "../../api/operations";
import { useTenant } from "../../api/tenant";
import { usePages } from "../../api/usePages";
import { useScope } from "../../shell/session";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { CodeText } from "../../ui/CodeText";
import { TextField } from "../../ui/Field";
import { Page, Section } from "../../ui/Page";
import { Empty, ErrorPanel, Skeleton } from "../../ui/States";
import { BackgroundProgress } from "./BackgroundProgress";
import { ChangeReport, type Change } from "./ChangeReport";
import { DocumentRow } from "./DocumentRow";
import styles from "./documents.module.css";
import { PutDialog } from "./PutDialog";
import { text } from "./text";

const PAGE_SIZE = 50;

/** The documents that the caller may see, now or at the chosen point in time. */
export function DocumentsPage() {
  return <TenantDocuments key={useTenant()} />;
}

function TenantDocuments() {
  const { asOf } = useReadTime();
  const canWrite = useScope("WRITE") && !asOf;
  const [isAdding, setAdding] = useState(false);
  const [change, setChange] = useState<Change>();
  const [search, setSearch] = useState("");
  const pages = usePages(
    Documents,
    { asOf, search },
    { size: PAGE_SIZE, connection: ({ documents }) => documents },
  );
  return (
    <Page
      title={text.title}
      actions={
        canWrite && (
          <Button emphasis="primary" onPress={() => setAdding(true)}>
            {text.add}…
          </Button>
        )
      }
    >
      <ChangeReport change={change} />
      {!asOf && <BackgroundProgress />}
      {(search || pages.rows.length > 1 || pages.isPlaceholderData) && (
        <TextField label={text.find} type="search" value={search} onChange={setSearch} />
      )}
      {pages.error && <ErrorPanel error={pages.error} onRetry={() => void pages.refetch()} />}
      {!pages.error && !pages.first && <Skeleton lines={3} />}
      {pages.first && !pages.rows.length && !search && (
        <Empty title={text.none}>
          <p>
            <CodeText>{text.noneHint}</CodeText>
          </p>
        </Empty>
      )}
      {pages.first && (pages.rows.length > 0 || search) && (
        <Section title={text.count(pages.first.documents.totalCount)}>
          <ul className={styles.documents}>
            {pages.rows.map((document) => (
              <DocumentRow key={document.id} document={document} canWrite={canWrite} onChange={setChange} />
            ))}
          </ul>
          {pages.hasNextPage && (
            <Button isPending={pages.isFetchingNextPage} onPress={() => void pages.fetchNextPage()}>
              {text.more}
            </Button>
          )}
        </Section>
      )}
      {isAdding && <PutDialog onChange={setChange} onClose={() => setAdding(false)} />}
    </Page>
  );
}
