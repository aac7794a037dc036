import type { ShownItemFragment } from "../../api/operations";
import { NodeClaims } from "../../claims/NodeClaims";
import { ItemActions } from "../../curation/ItemActions";
import { hasClaims } from "../../domain/claims";
import { isOwnKind, itemTitle, isStatement } from "../../domain/kinds";
import { isSection } from "../../domain/sections";
import { useScope } from "../../shell/session";
import { ButtonLink } from "../../ui/Button";
import { Page } from "../../ui/Page";
import { AnswerDetails } from "./AnswerDetails";
import { CallDetails } from "./CallDetails";
import { Conversation } from "./Conversation";
import { DerivedItems } from "./DerivedItems";
import { Details } from "./Details";
import { EntityFacts } from "./EntityFacts";
import { EntityMentions } from "./EntityMentions";
import { EntityProfile } from "./EntityProfile";
import { EventConversation } from "./EventConversation";
import { FactDoubts } from "./FactDoubts";
import { InsightDetails } from "./InsightDetails";
import { ItemAnswers } from "./ItemAnswers";
import { ItemText } from "./ItemText";
import styles from "./item.module.css";
import { OwnProperties } from "./OwnProperties";
import { ProposalDetails } from "./ProposalDetails";
import { Relations } from "./Relations";
import { EntityNode, NodeFacts } from "./SameThing";
import { SectionView } from "./SectionView";
import { Sources } from "./Sources";
import { text } from "./text";
import { Versions } from "./Versions";
import { Work } from "./Work";

/** Kinds with a name of their own. The text of others is shown below the kind. */
const NAMED_KINDS = new Set(["Entity", "Stream", "Goal", "Task", "CustomItem"]);

/** An item: its text, where it comes from, what belongs to its kind, its versions and its relations. */
export function ItemView({ item, partition }: { item: ShownItemFragment; partition: string | undefined }) {
  const title = itemTitle(item);
  const hasTitle =
    NAMED_KINDS.has(item.__typename) ||
    (item.__typename === "Insight" && Boolean(item.title) && !isStatement(item));
  const isAnswer = item.__typename === "AgentAnswer";
  const showsClaims = isOwnKind(item.kind) && hasClaims(item);
  const canAudit = useScope("AUDIT");
  const isShareable =
    ["Memory", "Fact"].includes(item.kind) && item.domain !== "ORGANIZATION" && !item.retiredAt;
  const canShare = useScope("WRITE") && isShareable && !item.sharedBy;
  return (
    <Page
      title={hasTitle ? title : isAnswer ? text.answer : nameKind(item)}
      tabTitle={title.slice(0, 80)}
      actions={
        <>
          <ItemActions id={item.id} />
          {canShare && (
            <ButtonLink to="/sharing" search={{ item: item.id, owner: item.owner }}>
              {text.share}
            </ButtonLink>
          )}
          <ButtonLink to="/graph" search={{ around: item.id, partition }}>
            {text.graph}
          </ButtonLink>
          {canAudit && (
            <ButtonLink to="/audit" search={{ item: item.id, partition }}>
              {text.audit}
            </ButtonLink>
          )}
        </>
      }
    >
      <div className={styles.columns}>
        <div className={styles.main}>
          {isSection(item) ? (
            <SectionView item={item} />
          ) : (
            !NAMED_KINDS.has(item.__typename) &&
            !isAnswer &&
            item.__typename !== "AgentCall" && <ItemText item={item} />
          )}
          {isOwnKind(item.kind) && <OwnProperties item={item} showsClaims={showsClaims} />}
          {isOwnKind(item.kind) && <NodeFacts id={item.id} />}
          <Body item={item} />
          {!isAnswer && <ItemAnswers id={item.id} />}
          <Relations item={item} showsClaims={showsClaims} />
          {showsClaims && <NodeClaims node={item} />}
          <Versions item={item} />
        </div>
        <Details item={item} />
      </div>
    </Page>
  );
}

function nameKind(item: ShownItemFragment): string {
  if (item.__typename === "AgentCall" && item.tool) return text.call(item.tool);
  if (isStatement(item)) return text.statement;
  return isSection(item) && item.__typename === "Memory" ? text.section : item.kind;
}

/** What belongs to the kind of the item. */
function Body({ item }: { item: ShownItemFragment }) {
  switch (item.__typename) {
    case "Stream":
      return <Conversation stream={item.id} />;
    case "Event":
      return (
        <>
          <DerivedItems id={item.id} />
          {!isSection(item) && <EventConversation event={item} />}
        </>
      );
    case "Entity":
      return (
        <>
          <EntityNode entity={item} />
          <EntityProfile entity={item.id} />
          <EntityFacts entity={item.id} />
          <EntityMentions entity={item.id} />
          <Sources item={item} />
        </>
      );
    case "Goal":
    case "Task":
      return <Work item={item} />;
    case "AgentAnswer":
      return <AnswerDetails answer={item} />;
    case "AgentCall":
      return <CallDetails call={item} />;
    case "ConsolidationRun":
      return null;
    default:
      return (
        <>
          {item.__typename === "Fact" && <FactDoubts fact={item} />}
          {item.__typename === "Insight" && <InsightDetails insight={item} />}
          {item.__typename === "Proposal" && <ProposalDetails proposal={item} />}
          {/* The source of a section is its own text. */}
          {!isSection(item) && <Sources item={item} />}
          <DerivedItems id={item.id} />
        </>
      );
  }
}
