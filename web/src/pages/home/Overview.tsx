import { Link, useSearch } from "@tanstack/react-router";
import type { HomeQuery, ItemSummaryFragment } from "../../api/operations";
import { EXAMPLE_TENANT } from "../../domain/defaultTenant";
import { countedKind, PLAIN_KIND, privateOwner } from "../../domain/kinds";
import { principalName } from "../../domain/principals";
import { useScope } from "../../shell/session";
import { AnswerList } from "../../ui/Answer";
import { ButtonLink } from "../../ui/Button";
import { ItemList, ItemRow, KindMark } from "../../ui/Item";
import { Section } from "../../ui/Page";
import { UserList } from "../../ui/UserList";
import { Growth } from "./Growth";
import styles from "./home.module.css";
import { text } from "./text";
import { Tour } from "./Tour";

export function Overview({ home, isPast }: { home: HomeQuery; isPast: boolean }) {
  const {
    items,
    plainNodes,
    events,
    users,
    facts,
    memories,
    outdated,
    work,
    proposals,
    themes,
    insights,
    consolidation,
  } = home;
  const { days, weeks, months } = events.aggregate;
  const mayReview = useScope("WRITE");
  const isExample = useSearch({ from: "__root__" }).tenant === EXAMPLE_TENANT;
  return (
    <>
      {isExample && !isPast && <Tour answer={outdated.nodes[0]?.id} />}
      {consolidation && !isPast && <Consolidation {...consolidation} />}
      <div className={styles.holdings}>
        <Counts kinds={items.aggregate.groups.nodes} labels={plainNodes.aggregate.groups.nodes} />
        <Growth groups={{ day: days, week: weeks, month: months }} />
      </div>
      <div className={styles.columns}>
        <div className={styles.column}>
          {users.totalCount > 0 && (
            <Section
              title={text.users}
              actions={<ButtonLink to="/users">{text.all(users.totalCount)}</ButtonLink>}
            >
              <UserList users={users.nodes} />
            </Section>
          )}
          {facts.nodes.length > 0 && <NewItems title={text.facts} items={facts.nodes} />}
          <NewItems title={text.latest} items={memories.nodes} />
        </div>
        <div className={styles.column}>
          {proposals.totalCount > 0 && (
            <Section
              title={text.proposals(proposals.totalCount)}
              actions={mayReview && <ButtonLink to="/review">{text.review}</ButtonLink>}
            >
              <ItemList items={proposals.nodes} />
            </Section>
          )}
          {outdated.totalCount > 0 && (
            <Section
              title={text.outdated}
              actions={
                <ButtonLink to="/answers" search={{ show: "outdated" }}>
                  {text.all(outdated.totalCount)}
                </ButtonLink>
              }
            >
              <AnswerList answers={outdated.nodes} />
            </Section>
          )}
          {work.nodes.length > 0 && <Work items={work.nodes} />}
          {insights.nodes.length > 0 && <Insights insights={insights.nodes} />}
          {themes.nodes.length > 0 && <Themes themes={themes.nodes} />}
        </div>
      </div>
    </>
  );
}

/** The latest facts or memories. A private one without an author names its owner: its text may only say "the user". */
function NewItems({ title, items }: { title: string; items: readonly ItemSummaryFragment[] }) {
  return (
    <Section title={title}>
      <ul className={styles.list}>
        {items.map((item) => {
          const owner = "author" in item && item.author ? undefined : privateOwnerName(item);
          const role = "role" in item && item.role !== "user" ? item.role : null;
          return (
            <ItemRow key={item.id} item={item}>
              {owner && <span>{role ? text.saidTo(role, owner) : owner}</span>}
            </ItemRow>
          );
        })}
      </ul>
    </Section>
  );
}

function Consolidation({ pendingEvents, problem }: { pendingEvents: number; problem: string | null }) {
  if (problem)
    return (
      <p role="status" className={styles.problem}>
        {text.problem} {problem}
      </p>
    );
  return <p role="status">{pendingEvents ? text.pending(pendingEvents) : text.consolidated}</p>;
}

/** Kinds that say nothing about what the tenant knows. */
const HIDDEN_KINDS = [
  "Proposal",
  "SavedQuery",
  "RetentionRule",
  "ConsolidationRun",
  "AccessGrant",
  "GrantResponse",
  "ModelReading",
  "ModelClaim",
];

type Groups = HomeQuery["items"]["aggregate"]["groups"]["nodes"];

/** How many nodes there are of each label, and how many other items of each kind, as links to them. */
function Counts({ kinds, labels }: { kinds: Groups; labels: Groups }) {
  const counts = [
    ...labels.map(({ count, keys: [key] }) => ({ count, kind: PLAIN_KIND, label: key?.value ?? undefined })),
    ...kinds
      .map(({ count, keys: [key] }) => ({ count, kind: key?.value ?? "", label: undefined }))
      .filter(({ kind }) => !HIDDEN_KINDS.includes(kind) && (kind !== PLAIN_KIND || !labels.length)),
  ];
  return (
    <ul className={styles.counts} aria-label={text.holds}>
      {counts.map(({ count, kind, label }) => (
        <li key={`${kind}:${label}`}>
          <Link to="/items" search={{ kind, label }}>
            <b>{count.toLocaleString()}</b>
            <span>
              <KindMark kind={label ?? kind} /> {countedKind(label ?? kind, count)}
            </span>
          </Link>
        </li>
      ))}
    </ul>
  );
}

/** Open goals and tasks, the most urgent first. */
function Work({ items }: { items: HomeQuery["work"]["nodes"] }) {
  const now = new Date().toISOString();
  return (
    <Section title={text.work}>
      <ul className={styles.list}>
        {items.map((item) => {
          const dueAt = "dueAt" in item ? item.dueAt : null;
          const isOverdue = dueAt !== null && dueAt < now;
          return (
            <ItemRow key={item.id} item={item} time={dueAt}>
              {"isDerived" in item && item.isDerived && <span>{privateOwnerName(item)}</span>}
              {dueAt && (
                <span className={isOverdue ? styles.overdue : undefined}>
                  {isOverdue ? text.overdue : text.due}
                </span>
              )}
            </ItemRow>
          );
        })}
      </ul>
    </Section>
  );
}

/** The newest changes, contradictions, open questions and patterns, each by its statement. */
function Insights({ insights }: { insights: HomeQuery["insights"]["nodes"] }) {
  return (
    <Section title={text.insights}>
      <ul className={styles.themes}>
        {insights.map(({ id, text: statement, category }) => (
          <li key={id}>
            <Link to="/item/$id" params={{ id }}>
              {statement?.split("\n")[0]}
            </Link>
            <span>{category}</span>
          </li>
        ))}
      </ul>
    </Section>
  );
}

/** The themes and threads with the most memories, each by its title. One that is stored without a title gets it
 * at its next update. */
function Themes({ themes }: { themes: HomeQuery["themes"]["nodes"] }) {
  return (
    <Section title={text.themes}>
      <ul className={styles.themes}>
        {themes.map((theme) => (
          <li key={theme.id}>
            <Link to="/item/$id" params={{ id: theme.id }}>
              {theme.title ?? theme.text?.split("\n")[0]}
            </Link>
            <span>
              {[privateOwnerName(theme), text.themeSize(theme.memoryCount ?? 0), theme.trend]
                .filter(Boolean)
                .join(", ")}
            </span>
          </li>
        ))}
      </ul>
    </Section>
  );
}

function privateOwnerName(item: ItemSummaryFragment): string | undefined {
  const owner = privateOwner(item);
  return owner && principalName(owner);
}
