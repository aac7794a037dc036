import { useEffect, useState } from "react";
import { ComboBox, Input, Label, ListBox, ListBoxItem, Popover } from "react-aria-components";
import { useRead } from "../api/hooks";
import { FindItems, type FindItemsQuery, type ItemSummaryFragment } from "../api/operations";
import { useIsInEach } from "../api/tenant";
import { itemTitle, KINDS } from "../domain/kinds";
import { Button } from "../ui/Button";
import controls from "../ui/controls.module.css";
import { ItemLink, KindMark } from "../ui/Item";
import styles from "./curation.module.css";
import { text } from "./text";

/** Milliseconds without a key after which the typed text is searched. */
const TYPING_PAUSE = 150;

interface ItemPickerProps {
  label: string;
  /** Kinds to choose from. Default: all that can be searched. */
  kinds?: readonly string[];
  /** Id of an item that can't be chosen, since it is the one that is changed. */
  excludedId?: string;
  value: ItemSummaryFragment | undefined;
  onChange: (item: ItemSummaryFragment | undefined) => void;
  autoFocus?: boolean;
}

const SEARCHABLE = Object.keys(KINDS).filter(
  (kind) => !["Stream", "ConsolidationRun", "Proposal"].includes(kind),
);

/** Choose an item by its text, its name or its id. */
export function ItemPicker({
  label,
  kinds = SEARCHABLE,
  excludedId,
  value,
  onChange,
  autoFocus,
}: ItemPickerProps) {
  const [input, setInput] = useState("");
  const query = usePaused(input.trim());
  const isInEach = useIsInEach();
  const found = useRead(
    FindItems,
    { text: query, id: query, kinds: [...kinds], isInEach },
    { isEnabled: query !== "" },
  );
  const isSearching = query !== input.trim() || found.isPending || found.isPlaceholderData;
  const items = query && found.data ? selectable(found.data, kinds, excludedId) : [];

  if (value)
    return (
      <div className={styles.chosen}>
        <span className={controls.label}>{label}</span>
        <span className={styles.chosenItem}>
          <ItemLink item={value} />
          <Button autoFocus={autoFocus} onPress={() => onChange(undefined)}>
            {text.other}
          </Button>
        </span>
      </div>
    );
  return (
    <ComboBox
      className={controls.field}
      items={items}
      inputValue={input}
      onInputChange={setInput}
      onChange={(id) => onChange(items.find((item) => item.id === id))}
      allowsEmptyCollection
      autoFocus={autoFocus}
    >
      <Label className={controls.label}>{label}</Label>
      <Input className={controls.input} placeholder={isInEach ? text.findById : text.find} />
      <Popover className={controls.popover}>
        <ListBox<ItemSummaryFragment>
          className={controls.list}
          renderEmptyState={() => <p className={styles.hint}>{isSearching ? text.finding : text.findNone}</p>}
        >
          {(item) => (
            <ListBoxItem
              id={item.id}
              textValue={itemTitle(item)}
              className={`${controls.option} ${styles.option}`}
            >
              <KindMark kind={item.kind} />
              <span>{itemTitle(item)}</span>
            </ListBoxItem>
          )}
        </ListBox>
      </Popover>
    </ComboBox>
  );
}

/** Return the items that were found, each once: the one with this name or id first. */
function selectable(
  found: FindItemsQuery,
  kinds: readonly string[],
  excludedId?: string,
): ItemSummaryFragment[] {
  const items = [
    found.item,
    found.entity,
    ...(found.entities?.nodes ?? []),
    ...(found.search?.nodes ?? []),
  ].filter((item) => item !== null);
  const byId = new Map(items.map((item) => [item.id, item]));
  if (excludedId) byId.delete(excludedId);
  return [...byId.values()].filter(({ kind, retiredAt }) => kinds.includes(kind) && !retiredAt);
}

/** Return a value once it has stayed the same for a moment. */
function usePaused(value: string): string {
  const [paused, setPaused] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setPaused(value), TYPING_PAUSE);
    return () => clearTimeout(timer);
  }, [value]);
  return paused;
}
