import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { TurnFragment } from "../../api/operations";
import { turnText } from "../../domain/sections";
import { Time } from "../../ui/Time";
import styles from "./item.module.css";
import { text } from "./text";

interface TurnProps {
  turn: TurnFragment;
  isCurrent?: boolean;
  /** Show only the first lines. */
  isBrief?: boolean;
  /** The text, if it isn't shown as it is. */
  children?: ReactNode;
}

/** An event as a part of a conversation: who said what, and when. */
export function Turn({ turn, isCurrent, isBrief, children }: TurnProps) {
  return (
    <li className={styles.turn} aria-current={isCurrent || undefined} data-brief={isBrief ? "" : undefined}>
      <span className={styles.speaker}>
        <strong>{turn.author ?? turn.role}</strong>
        <Link to="/item/$id" params={{ id: turn.id }}>
          <Time value={turn.validFrom} />
        </Link>
      </span>
      <div className={styles.speech}>{children ?? (turn.erased ? text.sourceErased : turnText(turn))}</div>
    </li>
  );
}
