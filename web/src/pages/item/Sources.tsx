import type { LineageStepFragment, ShownItemFragment } from "../../api/operations";
import { useRead } from "../../api/hooks";
import { ItemLineage } from "../../api/operations";
import { isOwnKind } from "../../domain/kinds";
import { narrowPassage } from "../../domain/passages";
import { useReadTime } from "../../shell/useReadTime";
import { Section } from "../../ui/Page";
import { Loaded } from "../../ui/States";
import { EventQuote } from "./EventQuote";
import { LineagePicture } from "./LineagePicture";
import styles from "./item.module.css";
import { text } from "./text";

/** Kinds that people create themselves: it says nothing that they have no sources. */
const MAY_HAVE_NONE = new Set(["Goal", "Task", "Entity"]);

type SourceEvent = Extract<LineageStepFragment["item"], { __typename: "Event" }>;

/** Where an item comes from: the way back as a picture, and the sentences in their conversations. */
export function Sources({ item }: { item: ShownItemFragment }) {
  const read = useRead(ItemLineage, { id: item.id, ...useReadTime() });
  const mayHaveNone = MAY_HAVE_NONE.has(item.kind) || isOwnKind(item.kind);
  if (mayHaveNone && !read.error && !read.data?.item?.lineage.totalCount) return null;
  return (
    <Section title={text.source}>
      <Loaded read={read} lines={4}>
        {({ item: loaded }) => {
          const { nodes, totalCount } = loaded?.lineage ?? { nodes: [], totalCount: 0 };
          if (!nodes.length) return <p className={styles.muted}>{text.noSources}</p>;
          return (
            <>
              {nodes.some(({ item: source }) => source.kind !== "Event") && (
                <LineagePicture root={item} steps={nodes} />
              )}
              {quotedEvents(nodes).map(({ event, passages }) => (
                <EventQuote key={event.id} event={event} passages={passages} />
              ))}
              {totalCount > nodes.length && (
                <p className={styles.muted}>{text.sourcesLeftOut(totalCount - nodes.length)}</p>
              )}
            </>
          );
        }}
      </Loaded>
    </Section>
  );
}

interface QuotedEvent {
  event: SourceEvent;
  passages: { start: number; end: number }[];
}

/** Return the events of a lineage, each once, with all passages that were used. */
function quotedEvents(steps: readonly LineageStepFragment[]): QuotedEvent[] {
  const events = new Map<string, QuotedEvent>();
  for (const { item, passage, parent } of steps) {
    if (item.__typename !== "Event") continue;
    const quoted = events.get(item.id) ?? { event: item, passages: [] };
    const quote = parent === null ? undefined : steps[parent]?.passage?.text;
    if (passage) quoted.passages.push(narrowPassage(item.content ?? "", passage, quote));
    events.set(item.id, quoted);
  }
  return [...events.values()];
}
