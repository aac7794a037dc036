import { getRouteApi, Link } from "@tanstack/react-router";
import { useEffect, useRef } from "react";
import type { LinkedSectionFragment, ShownDocumentFragment } from "../../api/operations";
import { listNewHeadings, shortenOutline } from "../../domain/outline";
import { plainHeading } from "../../domain/sections";
import { ButtonLink } from "../../ui/Button";
import { SectionText } from "../../ui/SectionText";
import { Empty } from "../../ui/States";
import styles from "./document.module.css";
import { text } from "./text";

const route = getRouteApi("/documents/$id");
const HEADING_TAGS = ["h2", "h3", "h4", "h5", "h6"] as const;

interface DocumentBodyProps {
  document: ShownDocumentFragment;
  /** Whether the part is still that of the address before. */
  isStale: boolean;
}

/** One part of a document's sections beside its outline. With `section` in the address it opens there. */
export function DocumentBody({ document, isStale }: DocumentBodyProps) {
  const { sections, containedId, linkDefinitions } = document.part;
  const { section: wantedId } = route.useSearch();
  if (!sections.length) return <Empty title={text.noSections} />;
  return (
    <div className={styles.columns}>
      <article className={styles.body}>
        {wantedId && !containedId && !isStale && (
          <p className={styles.notice}>
            {text.sectionGone}{" "}
            <Link to="/item/$id" params={{ id: wantedId }}>
              {text.sectionHistory}
            </Link>
          </p>
        )}
        <Parts document={document} label={text.partsAbove} />
        {sections.map((section, index) => (
          <BodySection
            key={section.id}
            section={section}
            previous={sections[index - 1]}
            definitions={linkDefinitions as Record<string, string>}
            isCurrent={section.id === containedId}
          />
        ))}
        <Parts document={document} label={text.partsBelow} />
      </article>
      <Outline document={document} />
    </div>
  );
}

interface BodySectionProps {
  section: LinkedSectionFragment;
  previous: LinkedSectionFragment | undefined;
  definitions: Record<string, string>;
  isCurrent: boolean;
}

function BodySection({ section, previous, definitions, isCurrent }: BodySectionProps) {
  const element = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (!isCurrent) return;
    // The router scrolls a new page to its top after this effect.
    const frame = requestAnimationFrame(() => element.current?.scrollIntoView({ block: "start" }));
    return () => cancelAnimationFrame(frame);
  }, [isCurrent]);

  return (
    <div ref={element} className={styles.place}>
      {section.page !== null && section.page !== previous?.page && (
        <p className={styles.page}>{text.page(section.page)}</p>
      )}
      {listNewHeadings(section.headings, previous?.headings ?? []).map(({ text: heading, level }) => {
        const Heading = HEADING_TAGS[level - 1] ?? "h6";
        return <Heading key={level}>{plainHeading(heading)}</Heading>;
      })}
      <div className={styles.section} aria-current={isCurrent ? "location" : undefined}>
        <SectionText section={section} definitions={definitions} />
        <Link
          to="/item/$id"
          params={{ id: section.id }}
          className={styles.memory}
          aria-label={text.sectionMemory}
          title={text.sectionMemory}
        >
          §
        </Link>
      </div>
    </div>
  );
}

function Parts({ document, label }: { document: ShownDocumentFragment; label: string }) {
  const { number, partCount } = document.part;
  const params = { id: document.id };
  if (partCount === 1) return null;
  return (
    <nav className={styles.parts} aria-label={label}>
      <span>{text.part(number, partCount)}</span>
      {number > 1 && (
        <ButtonLink to="/documents/$id" params={params} search={{ part: number - 1 }}>
          {text.previous}
        </ButtonLink>
      )}
      {number < partCount && (
        <ButtonLink to="/documents/$id" params={params} search={{ part: number + 1 }}>
          {text.next}
        </ButtonLink>
      )}
    </nav>
  );
}

function Outline({ document: { id, outline, part } }: { document: ShownDocumentFragment }) {
  const headings = shortenOutline(outline, new Set(part.sections.map((section) => section.id)));
  if (headings.length < 2) return null;
  return (
    <nav className={styles.outline} aria-label={text.contents}>
      <p>{text.contents}</p>
      <ol>
        {headings.map(({ text: heading, level, sectionId }) => (
          <li key={`${sectionId} ${String(level)}`} data-level={Math.min(level, 3)}>
            <Link to="/documents/$id" params={{ id }} search={{ section: sectionId }} resetScroll={false}>
              {plainHeading(heading)}
            </Link>
          </li>
        ))}
      </ol>
    </nav>
  );
}
