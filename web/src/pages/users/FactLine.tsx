import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type {
  FactWordingsFragment,
  QuotationFragment,
  ToldFactFragment,
  UserFactFragment,
} from "../../api/operations";
import { hasEnded } from "../../curation/actions";
import { LineActions } from "../../curation/ItemActions";
import { PinButton } from "../../curation/PinButton";
import { calendarDay } from "../../domain/dates";
import { Badge } from "../../ui/Answer";
import { Time } from "../../ui/Time";
import { useRights } from "./useRights";
import { text } from "./text";
import styles from "./users.module.css";

const ISO_DAY = /\d{4}-\d\d-\d\d/g;

interface FactLineProps {
  fact: UserFactFragment;
  /** When it happened, in the words of a profile. */
  when?: string | null;
  children?: ReactNode;
}

/** A fact in a list, with the later sentences that put it in doubt, and the menu that corrects it. */
export function FactLine({ fact, when, children }: FactLineProps) {
  const { id, validTo, retiredAt } = fact;
  return (
    <li className={styles.fact}>
      <div>
        <Link to="/item/$id" params={{ id }}>
          {fact.text}
        </Link>{" "}
        {when && (
          <span className={styles.note}>{when.replaceAll(ISO_DAY, (day) => calendarDay(day, "UTC"))} </span>
        )}
        {validTo && (
          <Badge tone="plain">
            {text.until} <Time value={validTo} />
          </Badge>
        )}
        {children}
        {fact.possiblyOutdatedBy.map((later) => (
          <Link
            key={later.relationId}
            to="/item/$id"
            params={{ id: later.event.id }}
            className={styles.doubt}
          >
            {text.saidLater} <Time value={later.saidAt} />: <q>{later.text}</q>
          </Link>
        ))}
      </div>
      {!retiredAt && <LineButtons item={fact} title={fact.text ?? id} />}
    </li>
  );
}

interface LineButtonsProps {
  item: { id: string; owner: string; validTo: string | null };
  title: string;
}

/** The buttons that pin, correct and forget the item of a line. */
export function LineButtons({ item, title }: LineButtonsProps) {
  if (!useRights(item.owner).canChange) return null;
  return (
    <span className={styles.actions}>
      {!hasEnded(item) && <PinButton id={item.id} owner={item.owner} title={title} />}
      <LineActions id={item.id} title={title} />
    </span>
  );
}

/** Sentences of a profile in the user's own words. The buttons of each change its statement or note. */
export function QuotationLines({ quotations }: { quotations: readonly QuotationFragment[] }) {
  return quotations.map((quotation) => (
    <QuotationLine
      key={`${quotation.item.id} ${quotation.subject} ${quotation.text}`}
      quotation={quotation}
    />
  ));
}

function QuotationLine({
  quotation: { text: words, saidAt, subject, item },
}: {
  quotation: QuotationFragment;
}) {
  return (
    <li className={styles.fact}>
      <div>
        <Link to="/item/$id" params={{ id: item.id }}>
          <q>{words}</q>
        </Link>{" "}
        <span className={styles.note}>
          {subject}, <Time value={saidAt} />
        </span>
      </div>
      <LineButtons item={item} title={words} />
    </li>
  );
}

/** Return what a fact said before its last correction; undefined if it has had none. */
export function findEarlierWording(fact: FactWordingsFragment): string | undefined {
  const wordings = fact.history.map((version) => ("text" in version ? version.text : null));
  return wordings.findLast((wording) => wording !== fact.text) ?? undefined;
}

/** The sentence that told a fact, as a link to its place in the conversation. */
export function Sentence({ line: { fact, source, passage } }: { line: ToldFactFragment }) {
  if (!source || !passage) return null;
  return (
    <Link to="/item/$id" params={{ id: source.id }} className={styles.sentence}>
      {findEarlierWording(fact) && `${text.correctedSince} `}
      <q>{passage.text}</q>
    </Link>
  );
}
