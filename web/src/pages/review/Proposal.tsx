import { useState } from "react";
import type { OpenProposalFragment } from "../../api/operations";
import { InJournalOf } from "../../curation/InJournalOf";
import { UndoDialog } from "../../curation/UndoDialog";
import { WritePreview } from "../../curation/WritePreview";
import { CLAIM_KIND } from "../../domain/claims";
import { itemText } from "../../domain/kinds";
import { principalName } from "../../domain/principals";
import { addedTexts, erasedIds, isConfirmation } from "../../domain/proposals";
import { Button } from "../../ui/Button";
import { Checkbox, TextField } from "../../ui/Field";
import { Time } from "../../ui/Time";
import {
  ChangedNodes,
  ChangedValues,
  ChangeSentence,
  findItem,
  Ownership,
  type ProposedItems,
} from "./Change";
import { Evidence } from "./Evidence";
import styles from "./review.module.css";
import { text } from "./text";
import type { Decision } from "./useDecisions";

const SERVER_PREFIX = "memql:";

interface ProposalProps {
  proposal: OpenProposalFragment;
  items: ProposedItems;
  /** Whether its evidence and its effects are shown. */
  isOpen: boolean;
  isPending: boolean;
  isSelected: boolean;
  onOpen: () => void;
  /** Undefined if nothing can be decided. */
  onSelect?: (isSelected: boolean) => void;
  onDecide?: (decision: Decision, reason?: string) => void;
}

/** A proposal: what it would change and, if it is open, why, and the buttons to decide. */
export function Proposal(props: ProposalProps) {
  const { proposal, items, isOpen, isPending, isSelected, onOpen, onSelect } = props;
  return (
    <li className={styles.proposal} data-open={isOpen || undefined} data-pending={isPending || undefined}>
      {onSelect && (
        <Checkbox isLabelHidden isSelected={isSelected} onChange={onSelect}>
          {text.select(proposal.text ?? proposal.id)}
        </Checkbox>
      )}
      <div className={styles.body}>
        <button
          type="button"
          className={styles.headline}
          data-proposal={proposal.id}
          aria-expanded={isOpen}
          onClick={onOpen}
        >
          <span>
            <ChangeSentence proposal={proposal} items={items} />{" "}
            <Ownership proposal={proposal} items={items} />
          </span>
          <Time value={proposal.recordedAt} />
        </button>
        {isOpen && <Details {...props} />}
      </div>
    </li>
  );
}

function Details({ proposal, items, isPending, onDecide }: ProposalProps) {
  const [reason, setReason] = useState("");
  const given = reason.trim() || undefined;
  const [isRestoring, setIsRestoring] = useState(false);
  const [firstText, ...otherTexts] = addedTexts(proposal);
  const erased = erasedIds(proposal).flatMap((id) => findItem(items, id) ?? []);
  const isErasure = proposal.command === "erase";
  const isFromServer = proposal.provenance.actor.startsWith(SERVER_PREFIX);
  // Its text says what is in doubt, while the key that it sets would tell a person nothing.
  const isDoubt = isFromServer && isConfirmation(proposal);
  // The text of such a proposal only repeats its evidence.
  const isFromClaim = proposal.relations.nodes.some(({ target }) => target.kind === CLAIM_KIND);
  return (
    <div className={styles.details}>
      {[...otherTexts, ...erased.map(itemText)].map((added, index) => (
        <p key={index}>
          <q>{added}</q>
        </p>
      ))}
      {isFromClaim && !isErasure && !isDoubt ? (
        <ChangedNodes proposal={proposal} items={items} />
      ) : (
        proposal.text !== firstText && <p>{isErasure ? text.hidden : proposal.text}</p>
      )}
      {!isDoubt && <ChangedValues proposal={proposal} items={items} />}
      <Evidence proposal={proposal} />
      <p className={styles.hint}>
        {isFromServer ? text.consolidation : `${text.by} ${principalName(proposal.provenance.actor)}`}
        {proposal.confidence !== null && `, ${text.confidence(proposal.confidence)}`}
      </p>
      {onDecide && !isPending && (
        <>
          {!isErasure && <WritePreview write={{ acceptProposal: { id: proposal.id } }} />}
          <form
            className={styles.decision}
            onSubmit={(event) => {
              event.preventDefault();
              onDecide("accept", given);
            }}
          >
            <TextField
              label={text.reason}
              isLabelHidden
              placeholder={text.reasonHint}
              value={reason}
              onChange={setReason}
            />
            <Button type="submit" emphasis="primary">
              {text.accept} <kbd>a</kbd>
            </Button>
            <Button onPress={() => onDecide("reject", given)}>
              {text.reject} <kbd>x</kbd>
            </Button>
            {isErasure && <Button onPress={() => setIsRestoring(true)}>{text.restore}</Button>}
          </form>
          {isRestoring && (
            <InJournalOf id={proposal.id}>
              <UndoDialog
                position={proposal.provenance.position}
                isRestoring
                onClose={() => setIsRestoring(false)}
              />
            </InJournalOf>
          )}
        </>
      )}
    </div>
  );
}
