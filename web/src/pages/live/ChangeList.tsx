import { useVirtualizer } from "@tanstack/react-virtual";
import { useRef } from "react";
import { principalName } from "../../domain/principals";
import { Button } from "../../ui/Button";
import { ItemLink } from "../../ui/Item";
import { Time } from "../../ui/Time";
import styles from "./live.module.css";
import { text } from "./text";
import type { Entry } from "./useChangeFeed";

interface ChangeListProps {
  entries: readonly Entry[];
  heldCount: number;
  onRelease: () => void;
  /** Called with whether the reader has left the start of the list. */
  onScroll: (isScrolled: boolean) => void;
}

/** The changes, newest first. Only the visible ones have elements, so that thousands scroll smoothly. */
export function ChangeList({ entries, heldCount, onRelease, onScroll }: ChangeListProps) {
  const scroller = useRef<HTMLDivElement>(null);
  const virtualizer = useVirtualizer({
    count: entries.length,
    getScrollElement: () => scroller.current,
    getItemKey: (index) => entries[index]?.cursor ?? index,
    estimateSize: () => 34,
    overscan: 10,
  });
  return (
    <>
      {heldCount > 0 && (
        <p>
          <Button
            onPress={() => {
              scroller.current?.scrollTo({ top: 0 });
              onRelease();
            }}
          >
            {text.held(heldCount)}
          </Button>
        </p>
      )}
      <div
        ref={scroller}
        className={styles.scroller}
        tabIndex={0}
        role="region"
        aria-label={text.list}
        onScroll={(event) => onScroll(event.currentTarget.scrollTop > 0)}
      >
        <ol style={{ height: virtualizer.getTotalSize() }}>
          {virtualizer.getVirtualItems().map(({ key, index, start }) => (
            <li
              key={key}
              ref={virtualizer.measureElement}
              data-index={index}
              style={{ transform: `translateY(${start}px)` }}
              aria-setsize={entries.length}
              aria-posinset={index + 1}
            >
              <EntryRow entry={entries[index]} />
            </li>
          ))}
        </ol>
      </div>
    </>
  );
}

function EntryRow({ entry }: { entry: Entry | undefined }) {
  if (!entry) return null;
  if (entry.__typename === "Interruption")
    return <p className={styles.interruption}>{text.interrupted(entry.seconds)}</p>;
  const { action, actor, item, reason, recordedAt } = entry;
  return (
    <div className={styles.entry} data-action={action}>
      <Time value={recordedAt} />
      <ItemLink item={item} />
      <span className={styles.actor} title={reason ?? undefined}>
        {action !== "REMEMBERED" && <span className={styles.action}>{text.actions[action]}</span>}{" "}
        {("author" in item && item.author) || principalName(actor)}
      </span>
    </div>
  );
}
