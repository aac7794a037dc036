import { Link } from "@tanstack/react-router";
import type { ProfileSectionFragment } from "../api/operations";
import { plainText } from "../domain/markdown";
import { isSection } from "../domain/sections";
import { DoubtMark } from "./DoubtMark";
import styles from "./profile.module.css";

interface ProfileProps {
  sections: readonly ProfileSectionFragment[];
  /** For a narrow place: without the sentences that told the facts. */
  isBrief?: boolean;
}

/** The sections of a profile. Each line leads to its fact, and its quotation to the source. */
export function Profile({ sections, isBrief = false }: ProfileProps) {
  return (
    <dl className={isBrief ? styles.brief : styles.profile}>
      {sections.map(({ kind, title, lines }) => (
        <div key={kind}>
          <dt>{title}</dt>
          {lines.map(({ text, when, fact, source, passage }) => (
            <dd key={fact.id}>
              <span>
                <Link to="/item/$id" params={{ id: fact.id }}>
                  {text}
                </Link>{" "}
                {when && <small>{when}</small>} <DoubtMark fact={fact} />
              </span>
              {!isBrief && source && passage && (
                <Link to="/item/$id" params={{ id: source.id }} className={styles.source}>
                  <q>{isSection(source) ? plainText(passage.text) : passage.text}</q>
                </Link>
              )}
            </dd>
          ))}
        </div>
      ))}
    </dl>
  );
}
