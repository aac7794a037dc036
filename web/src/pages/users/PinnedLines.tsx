import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { useRead } from "../../api/hooks";
import { Pins, UserNotes, type ItemFilter, type ItemSummaryFragment } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { WriteDialog } from "../../curation/WriteDialog";
import { itemTitle } from "../../domain/kinds";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { TextField } from "../../ui/Field";
import { Section } from "../../ui/Page";
import { Loaded } from "../../ui/States";
import { Time } from "../../ui/Time";
import { LineButtons } from "./FactLine";
import { PagedSection } from "./PagedSection";
import { text } from "./text";
import { useRights } from "./useRights";
import styles from "./users.module.css";

const PAGE_SIZE = 10;

/** A memory that quotes a message or a section is derived from its event, and has the ID of that as its key. */
const NOTES: ItemFilter = {
  or: [{ externalKey: { isNull: true } }, { not: { externalKey: { startsWith: "evt_" } } }],
};

/** What every prompt of a user gets, whatever the request. */
export function PinnedLines({ user }: { user: string }) {
  const { canChange } = useRights(user);
  const [isAdding, setAdding] = useState(false);
  const read = useRead(Pins, useReadTime(), { user });
  const pins = read.data?.pinnedItems;
  const isFull = pins !== undefined && pins.nodes.length >= pins.limit;
  return (
    <Section
      title={text.pinned}
      actions={
        canChange && (
          <Button isDisabled={isFull} onPress={() => setAdding(true)}>
            {text.addNote}
          </Button>
        )
      }
    >
      {isAdding && <AddNoteDialog user={user} onClose={() => setAdding(false)} />}
      <Loaded read={read}>
        {({ pinnedItems: { nodes, limit } }) => (
          <>
            <p className={styles.note}>
              {isFull ? text.pinsFull(limit) : nodes.length ? text.pinnedHint : text.nonePinned}
            </p>
            <Lines items={nodes} />
          </>
        )}
      </Loaded>
    </Section>
  );
}

/** The memories that a person or a program has stored for a user. */
export function Notes({ user }: { user: string }) {
  const pages = usePages(
    UserNotes,
    { where: { ...NOTES, owner: { eq: user } }, ...useReadTime() },
    { user, size: PAGE_SIZE, connection: (result) => result.memories },
  );
  return (
    <PagedSection title={text.notes} pages={pages} total={pages.first?.memories.totalCount}>
      <Lines items={pages.rows} />
    </PagedSection>
  );
}

function Lines({ items }: { items: readonly ItemSummaryFragment[] }) {
  return (
    <ul>
      {items.map((item) => {
        const title = shorten(itemTitle(item)) || item.id;
        return (
          <li key={item.id} className={styles.fact}>
            <div>
              <Link to="/item/$id" params={{ id: item.id }}>
                {title}
              </Link>{" "}
              <span className={styles.aside}>
                <Time value={item.validFrom} />
              </span>
            </div>
            <LineButtons item={item} title={title} />
          </li>
        );
      })}
    </ul>
  );
}

/** Cut a long note after 300 characters. Its page has all of it. */
const shorten = (note: string) => note.replace(/^(.{300}).+/su, "$1…");

function AddNoteDialog({ user, onClose }: { user: string; onClose: () => void }) {
  const [value, setValue] = useState("");
  const note = { text: value.trim(), owner: user, pinned: true };
  return (
    <WriteDialog
      title={text.addNoteTitle}
      action={text.add}
      done={text.added}
      hasPreview={false}
      writes={note.text ? (reason) => [{ remember: { ...note, reason } }] : undefined}
      onClose={onClose}
    >
      <TextField
        label={text.noteText}
        hint={text.noteHint}
        lines={3}
        autoFocus
        value={value}
        onChange={setValue}
      />
    </WriteDialog>
  );
}
