import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { unwrap } from "../../api/errors";
import { useRead, useWrite } from "../../api/hooks";
import { DocumentSections, RemoveDocument, type ListedDocumentFragment } from "../../api/operations";
import { principalName } from "../../domain/principals";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { ConfirmButton } from "../../ui/ConfirmButton";
import { Loaded } from "../../ui/States";
import { Time } from "../../ui/Time";
import type { Change } from "./ChangeReport";
import styles from "./documents.module.css";
import { PutDialog } from "./PutDialog";
import { text } from "./text";
import { useReference } from "./useReference";

interface DocumentRowProps {
  document: ListedDocumentFragment;
  canWrite: boolean;
  onChange: (change: Change) => void;
}

/** A document with its origin and version. It opens to its sections. */
export function DocumentRow({ document, canWrite, onChange }: DocumentRowProps) {
  const { key, title, source, collection, owner, domain } = document;
  const [isOpen, setOpen] = useState(false);
  const [isReplacing, setReplacing] = useState(false);
  const toReference = useReference();
  const write = useWrite(RemoveDocument);
  async function remove() {
    const { outdatedAnswerIds } = unwrap(
      (await write.mutateAsync({ input: toReference(document) })).removeDocument,
    );
    onChange({ messages: [text.removed(title)], outdatedAnswerIds });
  }
  const audience = domain === "ORGANIZATION" ? text.forOrganization : text.forOwner(principalName(owner));
  return (
    <li className={styles.document}>
      <div>
        <Link to="/item/$id" params={{ id: document.id }}>
          <strong>{title}</strong>
        </Link>
        <p className={styles.muted} title={source ?? undefined}>
          {[source && !isPath(source) ? source : key, collection, audience, text.version(document.version)]
            .filter(Boolean)
            .join(" · ")}{" "}
          · <Time value={document.updatedAt} />
        </p>
      </div>
      {canWrite && (
        <div className={styles.row}>
          {/* The versions of a collection come from its folder or program. */}
          {!collection && <Button onPress={() => setReplacing(true)}>{text.replace}…</Button>}
          <ConfirmButton label={text.remove} title={text.removeTitle(title)} onConfirm={remove}>
            <p>{text.removeText}</p>
            {collection && <p>{text.inCollection(collection)}</p>}
          </ConfirmButton>
        </div>
      )}
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>{text.sections(document.sectionCount)}</summary>
        {isOpen && <Sections document={document} />}
      </details>
      {isReplacing && (
        <PutDialog document={document} onChange={onChange} onClose={() => setReplacing(false)} />
      )}
    </li>
  );
}

/** A path on the machine that imported the file says no more than the key. */
const isPath = (source: string) => /^(\/|file:|[A-Za-z]:\\)/.test(source);

function Sections({ document: { key, owner } }: { document: ListedDocumentFragment }) {
  const { asOf } = useReadTime();
  return (
    <Loaded read={useRead(DocumentSections, { key, owner, asOf })} lines={3}>
      {({ documents }) => (
        <ol className={styles.sections}>
          {documents.nodes[0]?.sections.map(({ id, headings, page, text: body }, index) => (
            <li key={id}>
              <Link to="/item/$id" params={{ id }} className={styles.muted}>
                {[text.section(index + 1), headings.join(" › "), page && text.page(page)]
                  .filter(Boolean)
                  .join(" · ")}
              </Link>
              <p>{body}</p>
            </li>
          ))}
        </ol>
      )}
    </Loaded>
  );
}
