import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { unwrap } from "../../api/errors";
import { useWrite } from "../../api/hooks";
import { RemoveDocument, type ListedDocumentFragment } from "../../api/operations";
import { plainHeading } from "../../domain/sections";
import { Button } from "../../ui/Button";
import { ConfirmButton } from "../../ui/ConfirmButton";
import type { Change } from "./ChangeReport";
import { DocumentOrigin } from "./DocumentOrigin";
import styles from "./documents.module.css";
import { PutDialog } from "./PutDialog";
import { text } from "./text";
import { useReference } from "./useReference";

interface DocumentRowProps {
  document: ListedDocumentFragment;
  canWrite: boolean;
  onChange: (change: Change) => void;
}

/** A document with its origin and version. */
export function DocumentRow({ document, canWrite, onChange }: DocumentRowProps) {
  const { title, collection } = document;
  const [isReplacing, setReplacing] = useState(false);
  const toReference = useReference();
  const write = useWrite(RemoveDocument);
  async function remove() {
    const { outdatedAnswerIds } = unwrap(
      (await write.mutateAsync({ input: toReference(document) })).removeDocument,
    );
    onChange({ messages: [text.removed(title)], outdatedAnswerIds });
  }
  return (
    <li className={styles.document}>
      <div>
        <Link to="/documents/$id" params={{ id: document.id }}>
          <strong>{plainHeading(title)}</strong>
        </Link>
        <DocumentOrigin document={document} />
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
      {isReplacing && (
        <PutDialog document={document} onChange={onChange} onClose={() => setReplacing(false)} />
      )}
    </li>
  );
}
