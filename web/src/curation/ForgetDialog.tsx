import { useState } from "react";
import { useRead } from "../api/hooks";
import { Restatements } from "../api/operations";
import { isStatement } from "../domain/kinds";
import { Checkbox } from "../ui/Field";
import { ItemLink } from "../ui/Item";
import styles from "./curation.module.css";
import { ItemChoices } from "./ItemChoices";
import type { ItemDialogProps } from "./ItemActions";
import { text } from "./text";
import { WriteDialog } from "./WriteDialog";

/** Forget an item, and unless somebody objects the sentences that tell it, which answers would otherwise still contain. */
export function ForgetDialog({ item, onClose }: ItemDialogProps) {
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set());
  const [takesSentences, setTakesSentences] = useState(true);
  const { restatements = [], echoes = [] } = useRead(Restatements, { id: item.id }).data?.item ?? {};
  const isTold = item.kind === "Fact" || isStatement(item);
  const hasSentences = isTold || echoes.length > 0;
  // What is derived from an event, and the facts of a memory, are forgotten with it, as the preview shows.
  const offered =
    hasSentences || item.kind === "Event" ? [] : restatements.filter(({ kind }) => kind !== "Fact");
  return (
    <WriteDialog
      title={text.forgetTitle}
      action={text.forget}
      emphasis="danger"
      done={text.forgotten}
      writes={(reason) =>
        [item, ...offered.filter(({ id }) => chosen.has(id))].map(({ id, version }) => ({
          forgetItem: { id, ifVersion: version, reason, echoes: hasSentences && takesSentences },
        }))
      }
      onClose={onClose}
    >
      <ItemLink item={item} />
      <p className={styles.hint}>{text.forgetHint}</p>
      {hasSentences && (
        <Checkbox isSelected={takesSentences} onChange={setTakesSentences}>
          {isTold ? text.forgetSentences : text.forgetEchoes}
        </Checkbox>
      )}
      {offered.length > 0 && (
        <ItemChoices
          legend={text.forgetRestatements}
          items={offered.map((other) => ({ key: other.id, item: other }))}
          chosen={chosen}
          onChange={setChosen}
        />
      )}
    </WriteDialog>
  );
}
