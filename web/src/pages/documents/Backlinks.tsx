import { Link } from "@tanstack/react-router";
import { DocumentBacklinks, type ItemFilter, type ListedDocumentFragment } from "../../api/operations";
import { usePages } from "../../api/usePages";
import { plainText } from "../../domain/markdown";
import { plainHeading, splitSection } from "../../domain/sections";
import { useReadTime } from "../../shell/useReadTime";
import styles from "./document.module.css";
import { PagedList } from "./PagedList";
import { text } from "./text";

const PAGE_SIZE = 25;

/** Return the filter for the sections of other documents that link to a document, or to one of its sections. */
export function selectBacklinks({ id, owner, domain }: ListedDocumentFragment): ItemFilter {
  const inDocument = { stream: { id } };
  const target = { or: [{ id: { eq: id } }, inDocument] };
  return {
    relations: { kinds: ["LINKS_TO"], direction: "OUT", some: { other: target } },
    not: inDocument,
    // Only its owner's documents link to a private one, and other partitions don't know its stream.
    owner: domain === "ORGANIZATION" ? undefined : { eq: owner },
  };
}

/** The sections of other documents that link to a document. */
export function Backlinks({ document }: { document: ListedDocumentFragment }) {
  const pages = usePages(
    DocumentBacklinks,
    { where: selectBacklinks(document), asOf: useReadTime().asOf },
    { size: PAGE_SIZE, connection: ({ memories }) => memories },
  );
  return (
    <PagedList pages={pages} empty={text.noLinks}>
      <ul className={styles.backlinks}>
        {pages.rows.map(({ id, text: memory, stream }) => {
          const { path, body } = splitSection(memory ?? "");
          return (
            <li key={id}>
              <Link to="/documents/$id" params={{ id: stream?.id ?? id }} search={{ section: id }}>
                {plainHeading(path) || text.document}
              </Link>
              <p>{plainText(body)}</p>
            </li>
          );
        })}
      </ul>
    </PagedList>
  );
}
