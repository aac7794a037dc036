import type { ItemSummaryFragment } from "../api/operations";
import { itemTitle } from "../domain/kinds";
import { Checkbox } from "../ui/Field";
import styles from "./curation.module.css";

interface ItemChoicesProps {
  legend: string;
  /** Items with the keys under which they are chosen. */
  items: readonly { key: string; item: ItemSummaryFragment }[];
  chosen: ReadonlySet<string>;
  onChange: (chosen: ReadonlySet<string>) => void;
}

/** A list of items, any of which can be chosen. */
export function ItemChoices({ legend, items, chosen, onChange }: ItemChoicesProps) {
  function toggle(key: string, isChosen: boolean) {
    const next = new Set(chosen);
    if (isChosen) next.add(key);
    else next.delete(key);
    onChange(next);
  }

  return (
    <fieldset className={styles.choices}>
      <legend>{legend}</legend>
      {items.map(({ key, item }) => (
        <Checkbox key={key} isSelected={chosen.has(key)} onChange={(isChosen) => toggle(key, isChosen)}>
          {itemTitle(item)}
        </Checkbox>
      ))}
    </fieldset>
  );
}
