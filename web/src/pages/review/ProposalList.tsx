import { useNavigate, useSearch } from "@tanstack/react-router";
import { useEffect, useEffectEvent, useRef, useState } from "react";
import type { OpenProposalFragment } from "../../api/operations";
import { EraseDialog } from "../../curation/EraseDialog";
import { erasedIds, proposalGroup, type ProposalGroup } from "../../domain/proposals";
import { isTyping } from "../../shell/useShortcuts";
import { Button } from "../../ui/Button";
import { Checkbox } from "../../ui/Field";
import { Section } from "../../ui/Page";
import { ErrorPanel } from "../../ui/States";
import type { ProposedItems } from "./Change";
import { Proposal } from "./Proposal";
import styles from "./review.module.css";
import { text } from "./text";
import { useDecisions, type Decision } from "./useDecisions";

interface ProposalListProps {
  proposals: readonly OpenProposalFragment[];
  items: ProposedItems;
  canDecide: boolean;
}

/** Proposals in groups. One is open; it is accepted or rejected with a key, and then the next one opens. */
export function ProposalList({ proposals, items, canDecide }: ProposalListProps) {
  const { proposal: requestedId } = useSearch({ from: "/review" });
  const navigate = useNavigate({ from: "/review" });
  const [selected, setSelected] = useState<ReadonlySet<string>>(new Set());
  const [erasures, setErasures] = useState<readonly OpenProposalFragment[]>([]);
  const { decide, pending, refusal } = useDecisions();
  const list = useRef<HTMLDivElement>(null);
  const mustFocus = useRef(false);

  const groups = Object.keys(text.groups)
    .map((group) => ({
      group: group as ProposalGroup,
      members: proposals.filter((proposal) => proposalGroup(proposal) === group),
    }))
    .filter(({ members }) => members.length > 0);
  const ids = groups.flatMap(({ members }) => members.map(({ id }) => id));
  const openId = ids.find((id) => id === requestedId) ?? ids.find((id) => !pending.has(id));
  const chosen = ids.filter((id) => selected.has(id));

  function open(id: string | undefined) {
    mustFocus.current = true;
    void navigate({ search: (old) => ({ ...old, proposal: id }), replace: true });
  }

  function decideOn(requested: readonly string[], decision: Decision, reason?: string) {
    // An erasure can't be undone, so it takes more than a key.
    const toConfirm = proposals.filter(
      ({ id, command }) => decision === "accept" && command === "erase" && requested.includes(id),
    );
    const targets = requested.filter((id) => !toConfirm.some((each) => each.id === id));
    setErasures(toConfirm);
    if (targets.length === 0) return;
    const isWaiting = (id: string) => !targets.includes(id) && !pending.has(id);
    const start = ids.indexOf(targets.at(-1) ?? "");
    decide(targets, decision, reason);
    setSelected(new Set());
    open(ids.slice(start).find(isWaiting) ?? ids.findLast(isWaiting));
  }

  function select(changed: readonly string[], isSelected: boolean) {
    setSelected(
      new Set(isSelected ? [...selected, ...changed] : [...selected].filter((id) => !changed.includes(id))),
    );
  }

  // The keyboard's focus follows, so that the next proposal is read out.
  useEffect(() => {
    if (!mustFocus.current || !openId) return;
    mustFocus.current = false;
    list.current?.querySelector<HTMLElement>(`[data-proposal="${CSS.escape(openId)}"]`)?.focus();
  }, [openId]);

  const handleKey = useEffectEvent((event: KeyboardEvent) => {
    const isElsewhere =
      isTyping(event.target) || (event.target instanceof Element && event.target.closest("[role=dialog]"));
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || isElsewhere || !openId)
      return;
    const index = ids.indexOf(openId);
    const targets = chosen.length ? chosen : [openId];
    const next = () => open(ids[index + 1] ?? openId);
    const previous = () => open(ids[index - 1] ?? openId);
    const actions: Readonly<Record<string, () => void>> = {
      j: next,
      k: previous,
      ArrowDown: next,
      ArrowUp: previous,
      ...(canDecide && {
        s: () => select([openId], !selected.has(openId)),
        a: () => decideOn(targets, "accept"),
        x: () => decideOn(targets, "reject"),
      }),
    };
    const action = actions[event.key];
    if (!action) return;
    event.preventDefault();
    action();
  });
  useEffect(() => {
    const listener = (event: KeyboardEvent) => handleKey(event);
    document.addEventListener("keydown", listener);
    return () => document.removeEventListener("keydown", listener);
  }, []);

  return (
    <div ref={list} className={styles.groups}>
      {canDecide && (
        <div className={styles.toolbar}>
          {chosen.length ? (
            <>
              <span role="status">{text.selected(chosen.length)}</span>
              <Button emphasis="primary" onPress={() => decideOn(chosen, "accept")}>
                {text.accept} <kbd>a</kbd>
              </Button>
              <Button onPress={() => decideOn(chosen, "reject")}>
                {text.reject} <kbd>x</kbd>
              </Button>
              <Button emphasis="quiet" onPress={() => setSelected(new Set())}>
                {text.clear}
              </Button>
            </>
          ) : (
            <KeyHints />
          )}
        </div>
      )}
      {refusal && <ErrorPanel error={refusal.error} />}
      {erasures.length > 0 && (
        <EraseDialog selection={{ ids: erasures.flatMap(erasedIds) }} onClose={() => setErasures([])} />
      )}
      {groups.map(({ group, members }) => (
        <Section
          key={group}
          title={`${text.groups[group]} (${members.length.toLocaleString()})`}
          actions={
            canDecide &&
            members.length > 1 && (
              <Checkbox
                isSelected={members.every(({ id }) => selected.has(id))}
                onChange={(isSelected) =>
                  select(
                    members.map(({ id }) => id),
                    isSelected,
                  )
                }
              >
                {text.selectGroup}
              </Checkbox>
            )
          }
        >
          <ul className={styles.list}>
            {members.map((proposal) => (
              <Proposal
                key={proposal.id}
                proposal={proposal}
                items={items}
                isOpen={proposal.id === openId}
                isPending={pending.has(proposal.id)}
                isSelected={selected.has(proposal.id)}
                onOpen={() => open(proposal.id)}
                onSelect={canDecide ? (isSelected) => select([proposal.id], isSelected) : undefined}
                onDecide={
                  canDecide ? (decision, reason) => decideOn([proposal.id], decision, reason) : undefined
                }
              />
            ))}
          </ul>
        </Section>
      ))}
    </div>
  );
}

function KeyHints() {
  return (
    <ul aria-label={text.keys} className={styles.keys}>
      {text.keyHints.map(([key, meaning]) => (
        <li key={key}>
          <kbd>{key}</kbd> {meaning}
        </li>
      ))}
    </ul>
  );
}
