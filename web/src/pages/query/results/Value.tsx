import { use } from "react";
import { valueText } from "../../../domain/csv";
import { itemTitle } from "../../../domain/kinds";
import { NodeMark } from "../../../drawing/LabelTag";
import { Time } from "../../../ui/Time";
import { itemLink } from "../itemLinks";
import { RelationEndsContext } from "./relationEnds";
import styles from "./results.module.css";
import { hasItems, isItemId, isMap, isNode, isPath, isRelation, nodeLabel, nodeText } from "./values";

/** A value of a result. Items are links to their pages. `type` is that of the column. */
export function Value({ value, type }: { value: unknown; type: string }) {
  if (value === null || value === undefined) return <span className={styles.null}>null</span>;
  if (type.startsWith("datetime") && typeof value === "string") return <Time value={value} />;
  if (isItemId(value)) return <ItemIdLink id={value} />;
  if (isNode(value)) return <NodeLink id={value.id} label={nodeLabel(value)} caption={nodeText(value)} />;
  if (isRelation(value))
    return (
      <span className={styles.relation}>
        <RelationEnd id={value.source} /> <code>{value.kind} →</code> <RelationEnd id={value.target} />
      </span>
    );
  if (isPath(value))
    return (
      <span className={styles.relation}>
        {value.nodes.map((node, index) => {
          const step = value.relations[index - 1];
          return (
            <span key={index}>
              {step && <code>{step.target === node.id ? `${step.kind} → ` : `← ${step.kind} `}</code>}
              <Value value={node} type="" />
            </span>
          );
        })}
      </span>
    );
  if (hasItems(value))
    return (
      <span className={styles.members}>
        {Object.entries(value).map(([key, member]) => (
          <span key={key}>
            {isMap(value) && <code>{key}: </code>}
            <Value value={member} type="" />
          </span>
        ))}
      </span>
    );
  return Array.isArray(value) && value.every((member) => typeof member !== "object")
    ? value.map(valueText).join(", ")
    : valueText(value);
}

/** The item at an end of a relation; its ID while it is read, or if it can't be. */
function RelationEnd({ id }: { id: string }) {
  const item = use(RelationEndsContext)
    ?.filter((node) => node !== null && "kind" in node)
    .find((node) => node.id === id);
  if (!item) return <ItemIdLink id={id} />;
  return <NodeLink id={id} label={nodeLabel(item)} caption={itemTitle(item)} />;
}

function NodeLink({ id, label, caption }: { id: string; label: string; caption: string }) {
  return (
    <a {...itemLink(id)} className={styles.node} title={caption}>
      <NodeMark label={label} /> <span>{caption}</span>
    </a>
  );
}

function ItemIdLink({ id }: { id: string }) {
  return (
    <a {...itemLink(id)} className={styles.id} title={id}>
      {id.slice(0, id.indexOf("_"))}…{id.slice(-6)}
    </a>
  );
}
