import { Link } from "@tanstack/react-router";
import type { ShownItemFragment } from "../../api/operations";
import { useCurate } from "../../curation/useCurate";
import { useScope } from "../../shell/session";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { Section } from "../../ui/Page";
import { ErrorPanel } from "../../ui/States";
import { Time } from "../../ui/Time";
import styles from "./item.module.css";
import { text } from "./text";

type Fact = Extract<ShownItemFragment, { __typename: "Fact" }>;

/** The later sentences that may have outdated a fact, and a button to say that they haven't. */
export function FactDoubts({ fact: { possiblyOutdatedBy, sharedBy } }: { fact: Fact }) {
  const curate = useCurate();
  const isPast = useReadTime().asOf !== undefined;
  const canConfirm = useScope("WRITE") && !isPast && !sharedBy;
  if (!possiblyOutdatedBy.length) return null;
  const confirm = () =>
    curate.mutate({
      writes: possiblyOutdatedBy.map(({ relationId }) => ({
        forgetRelation: { id: relationId, reason: text.stillTrue },
      })),
      done: text.confirmed,
      isAtomic: true,
    });
  return (
    <Section
      title={text.possiblyOutdated}
      actions={
        canConfirm && (
          <Button onPress={confirm} isDisabled={curate.isPending}>
            {text.stillTrue}
          </Button>
        )
      }
    >
      {possiblyOutdatedBy.map((later) => (
        <p key={later.relationId} className={styles.notice}>
          {text.saidLater} <Time value={later.saidAt} />:{" "}
          <Link to="/item/$id" params={{ id: later.event.id }}>
            <q>{later.text}</q>
          </Link>
        </p>
      ))}
      {canConfirm && <p className={styles.muted}>{text.outdatedHint}</p>}
      {curate.error && <ErrorPanel error={curate.error} />}
    </Section>
  );
}
