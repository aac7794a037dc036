import { useState } from "react";
import { useRead } from "../api/hooks";
import { Restatements } from "../api/operations";
import { ItemLink } from "../ui/Item";
import styles from "./curation.module.css";
import { ItemChoices } from "./ItemChoices";
import type { ItemDialogProps } from "./ItemActions";
import { text } from "./text";
import { WriteDialog } from "./WriteDialog";

/** Forget an item, and if somebody wants it also what else tells the same, which answers may otherwise still contain. */
export function ForgetDialog({ item, onClose }: ItemDialogProps) {
  const [chosen, setChosen] = useState<ReadonlySet<string>>(new Set());
  const { restatements: sameSentence = [], echoes = [] } =
    useRead(Restatements, { id: item.id }).data?.item ?? {};
  // The facts of an event or a memory are forgotten with it, as the preview shows.
  const restatements = sameSentence.filter(
    ({ kind }) => item.kind === "Fact" || (item.kind !== "Event" && kind !== "Fact"),
  );
  const others = [...restatements, ...echoes].filter(({ id }) => chosen.has(id));
  return (
    <WriteDialog
      title={text.forgetTitle}
      action={text.forget}
      emphasis="danger"
      done={text.forgotten}
      writes={(reason) =>
        [item, ...others].map(({ id, version }) => ({ forgetItem: { id, ifVersion: version, reason } }))
      }
      onClose={onClose}
    >
      <ItemLink item={item} />
      <p className={styles.hint}>{text.forgetHint}</p>
      {[
        { legend: text.forgetRestatements, items: restatements },
        { legend: text.forgetEchoes, items: echoes },
      ].map(
        ({ legend, items }) =>
          items.length > 0 && (
            <ItemChoices
              key={legend}
              legend={legend}
              items={items.map((other) => ({ key: other.id, item: other }))}
              chosen={chosen}
              onChange={setChosen}
            />
          ),
      )}
    </WriteDialog>
  );
}
