import { useState } from "react";
import { useRead } from "../api/hooks";
import { RelationKinds, type ItemSummaryFragment } from "../api/operations";
import { itemTitle } from "../domain/kinds";
import { Checkbox, Select } from "../ui/Field";
import { ItemPicker } from "./ItemPicker";
import type { ItemDialogProps } from "./ItemActions";
import styles from "./curation.module.css";
import { text } from "./text";
import { WriteDialog } from "./WriteDialog";

/** Relations that have an action of their own, or that the server computes. */
const OTHER_KINDS = ["SUPERSEDES", "FOLLOWS", "SIMILAR_TO", "SUBJECT", "OBJECT"];

/** Create a relation between an item and another one. */
export function LinkDialog({ item, onClose }: ItemDialogProps) {
  const relations = useRead(RelationKinds, {}).data?.catalog.relations ?? [];
  const [other, setOther] = useState<ItemSummaryFragment>();
  const [kind, setKind] = useState("ABOUT");
  const [isReverse, setIsReverse] = useState(false);
  const descriptions = Object.fromEntries(
    relations
      .filter(({ name }) => !OTHER_KINDS.includes(name))
      .map(({ name, description }) => [name, description || name]),
  );
  const [source, target] = isReverse ? [other, item] : [item, other];
  return (
    <WriteDialog
      title={text.linkTitle}
      action={text.link}
      done={text.linked}
      hasPreview={false}
      writes={
        source && target
          ? (reason) => [{ link: { source: { id: source.id }, kind, target: { id: target.id }, reason } }]
          : undefined
      }
      onClose={onClose}
    >
      <ItemPicker autoFocus label={text.linkTarget} excludedId={item.id} value={other} onChange={setOther} />
      <Select label={text.relation} options={descriptions} value={kind} onChange={setKind} />
      <Checkbox isSelected={isReverse} onChange={setIsReverse}>
        {text.reverse}
      </Checkbox>
      {source && target && (
        <p className={styles.preview}>
          “{itemTitle(source)}” <strong>{descriptions[kind]}</strong> “{itemTitle(target)}”
        </p>
      )}
    </WriteDialog>
  );
}
