import { Link } from "@tanstack/react-router";
import { useRead } from "../../api/hooks";
import { SectionLinks, type ShownItemFragment } from "../../api/operations";
import { toCodePoints } from "../../domain/codePoints";
import { storedText } from "../../domain/kinds";
import { isDocument, plainHeading, splitSection } from "../../domain/sections";
import { useReadTime } from "../../shell/useReadTime";
import { SectionText } from "../../ui/SectionText";
import styles from "./item.module.css";
import { text } from "./text";

/** The memory or event of a document's section: its headings, its rendered text, and the way to its place. */
export function SectionView({ item }: { item: ShownItemFragment }) {
  const read = useRead(SectionLinks, { id: item.id, ...useReadTime() }).data?.item;
  const stream = read && ("stream" in read ? read.stream : "eventStream" in read ? read.eventStream : null);

  const source = storedText(item);
  const { path, body } = item.__typename === "Memory" ? splitSection(source) : { path: "", body: source };
  // The relations count from the start of the memory's text.
  const bodyStart = toCodePoints(source, source.length - body.length);
  const links = (read?.relations.nodes ?? []).flatMap(({ properties, target }) => {
    const { start, end } = properties as { start?: unknown; end?: unknown };
    if (typeof start !== "number" || typeof end !== "number") return [];
    const documentId = "stream" in target ? target.stream?.id : undefined;
    const place = { documentId: documentId ?? target.id, sectionId: documentId ? target.id : null };
    return [{ start: start - bodyStart, end: end - bodyStart, ...place }];
  });

  return (
    <div className={styles.section}>
      {path && <p className={styles.muted}>{plainHeading(path)}</p>}
      <SectionText section={{ text: body, links }} />
      {stream && isDocument(stream) && !stream.retiredAt && (
        <Link
          to="/documents/$id"
          params={{ id: stream.id }}
          search={{ section: item.retiredAt ? undefined : item.id }}
        >
          {item.retiredAt ? text.currentDocument : text.inDocument}
        </Link>
      )}
    </div>
  );
}
