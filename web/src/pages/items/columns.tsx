import type { ReactNode } from "react";
import type { ItemListQuery } from "../../api/operations";
import { CallState } from "../../calls/Call";
import { titleProperty, typeName } from "../../domain/kinds";
import { propertyLabel, propertyNames } from "../../domain/properties";
import { DoubtMark } from "../../ui/DoubtMark";
import { ItemLink } from "../../ui/Item";
import { propertyValue } from "../../ui/propertyValue";
import { Time } from "../../ui/Time";
import { ItemState } from "./ItemState";
import styles from "./items.module.css";
import { text } from "./text";

export type ItemRow = ItemListQuery["items"]["nodes"][number];
type RowOf<Kind extends ItemRow["__typename"]> = Extract<ItemRow, { __typename: Kind }>;

export interface Column {
  title: string;
  /** Value of `sort` in the address for the column's usual order; columns without it can't be sorted. */
  sort?: string;
  /** Width in pixels, or `fill` for the rest. */
  width: number | "fill";
  isNumber?: boolean;
  cell: (item: ItemRow) => ReactNode;
}

interface ListStyle {
  columns: Column[];
  /** Order until the reader chooses another one. */
  sort: string;
}

/** Return a cell for items of one type. Others leave it empty. */
function only<Kind extends ItemRow["__typename"]>(type: Kind, cell: (item: RowOf<Kind>) => ReactNode) {
  return (item: ItemRow) => (item.__typename === type ? cell(item as RowOf<Kind>) : null);
}

const time = (value: string | null) => value && <Time value={value} />;
const percent = (value: number | null) => value !== null && `${String(Math.round(value * 100))} %`;
const count = (value: number | null | undefined) => value?.toLocaleString();

const predicate = (fact: RowOf<"Fact">) =>
  [fact.negated && text.not, fact.predicate?.replaceAll("_", " "), fact.qualifier].filter(Boolean).join(" ");

const mainColumn = (title: string, sort = "TEXT"): Column => ({
  title,
  sort,
  width: "fill",
  cell: (item) => (
    <>
      <ItemLink item={item} />
      <ItemState item={item} />
    </>
  ),
});
const WHEN: Column = {
  title: text.columns.time,
  sort: "-VALID_FROM",
  width: 150,
  cell: (item) => <Time value={item.validFrom} />,
};
const RECORDED: Column = {
  title: text.columns.recorded,
  sort: "-RECORDED_AT",
  width: 150,
  cell: (item) => <Time value={item.recordedAt} />,
};
const AUTHOR: Column = {
  title: text.columns.author,
  sort: "AUTHOR",
  width: 120,
  cell: (item) => ("author" in item ? item.author : null),
};
const STREAM: Column = {
  title: text.columns.stream,
  width: 130,
  cell: (item) => {
    if (item.__typename === "Event") return item.eventStream.name;
    return "stream" in item ? item.stream?.name : null;
  },
};
const CONFIDENCE: Column = {
  title: text.columns.confidence,
  sort: "-CONFIDENCE",
  width: 100,
  isNumber: true,
  cell: only("Insight", (item) => percent(item.confidence)),
};
const STATUS: Column = {
  title: text.columns.status,
  sort: "STATUS",
  width: 100,
  cell: (item) => ("status" in item && item.status ? text.statuses[item.status] : null),
};
const PROGRESS: Column = {
  title: text.columns.progress,
  width: 90,
  isNumber: true,
  cell: (item) => ("progress" in item ? percent(item.progress) : null),
};
const DUE: Column = {
  title: text.columns.due,
  sort: "DUE_AT",
  width: 150,
  cell: (item) => ("dueAt" in item ? time(item.dueAt) : null),
};

const KIND: Column = { title: text.columns.kind, width: 150, cell: typeName };

const MIXED: ListStyle = {
  columns: [mainColumn(text.columns.text), KIND, AUTHOR, RECORDED],
  sort: "-RECORDED_AT",
};

const LISTS: Readonly<Record<string, ListStyle>> = {
  Stream: {
    sort: "-LAST_EVENT_AT",
    columns: [
      mainColumn(text.columns.name, "NAME"),
      {
        title: text.columns.events,
        sort: "-EVENT_COUNT",
        width: 90,
        isNumber: true,
        cell: only("Stream", (item) => count(item.eventCount)),
      },
      {
        title: text.columns.first,
        sort: "FIRST_EVENT_AT",
        width: 150,
        cell: only("Stream", (item) => time(item.firstEventAt)),
      },
      {
        title: text.columns.last,
        sort: "-LAST_EVENT_AT",
        width: 150,
        cell: only("Stream", (item) => time(item.lastEventAt)),
      },
    ],
  },
  Event: { sort: "-VALID_FROM", columns: [mainColumn(text.columns.text), AUTHOR, STREAM, WHEN] },
  Memory: { sort: "-VALID_FROM", columns: [mainColumn(text.columns.text), AUTHOR, STREAM, WHEN] },
  Fact: {
    sort: "-VALID_FROM",
    columns: [
      {
        title: text.columns.subject,
        width: 200,
        cell: only("Fact", (item) => (
          <ItemLink item={item}>
            {item.subject?.name}
            <span className="visually-hidden">
              {" "}
              {predicate(item)} {item.object}
            </span>
          </ItemLink>
        )),
      },
      { title: text.columns.predicate, width: 150, cell: only("Fact", predicate) },
      {
        title: text.columns.object,
        width: "fill",
        cell: only("Fact", (item) => (
          <>
            {item.object} <DoubtMark fact={item} />
          </>
        )),
      },
      { ...WHEN, title: text.columns.trueFrom },
      {
        title: text.columns.trueUntil,
        sort: "VALID_TO",
        width: 150,
        cell: (item) => time(item.validTo),
      },
    ],
  },
  Entity: {
    sort: "NAME",
    columns: [
      mainColumn(text.columns.name, "NAME"),
      {
        title: text.columns.category,
        sort: "CATEGORY",
        width: 130,
        cell: only("Entity", (item) => item.category),
      },
      {
        title: text.columns.mentions,
        width: 90,
        isNumber: true,
        cell: only("Entity", (item) => count(item.mentions.totalCount)),
      },
      {
        title: text.columns.facts,
        width: 80,
        isNumber: true,
        cell: only("Entity", (item) => count(item.facts.totalCount)),
      },
    ],
  },
  Insight: {
    sort: "-CONFIDENCE",
    columns: [
      mainColumn(text.columns.text),
      {
        title: text.columns.category,
        sort: "CATEGORY",
        width: 110,
        cell: only("Insight", (item) => item.category),
      },
      CONFIDENCE,
      {
        title: text.columns.memories,
        width: 90,
        isNumber: true,
        cell: only("Insight", (item) => count(item.memoryCount)),
      },
      RECORDED,
    ],
  },
  Goal: { sort: "DUE_AT", columns: [mainColumn(text.columns.title), STATUS, PROGRESS, DUE] },
  Task: {
    sort: "DUE_AT",
    columns: [
      mainColumn(text.columns.title),
      STATUS,
      PROGRESS,
      { title: text.columns.assignee, width: 110, cell: only("Task", (item) => item.assignee) },
      DUE,
      {
        title: text.columns.blockedBy,
        width: 200,
        cell: only("Task", ({ blockedBy: [first, ...others] }) =>
          first ? (
            <ItemLink item={first}>
              {"title" in first ? first.title : null}
              {others.length > 0 && text.more(others.length)}
            </ItemLink>
          ) : null,
        ),
      },
    ],
  },
  Proposal: {
    sort: "-RECORDED_AT",
    columns: [
      mainColumn(text.columns.text),
      {
        title: text.columns.decision,
        width: 110,
        cell: only("Proposal", (item) => (item.decision ? text.decisions[item.decision] : text.undecided)),
      },
      RECORDED,
    ],
  },
  AgentCall: {
    sort: "-VALID_FROM",
    columns: [
      mainColumn(text.columns.call, ".tool"),
      {
        title: text.columns.status,
        width: 150,
        cell: only("AgentCall", (item) => <CallState call={item} />),
      },
      { title: text.columns.user, width: 120, cell: (item) => item.owner },
      STREAM,
      WHEN,
    ],
  },
  ConsolidationRun: {
    sort: "-RECORDED_AT",
    columns: [
      mainColumn(text.columns.name),
      { title: text.columns.method, width: 130, cell: only("ConsolidationRun", (item) => item.method) },
      ...(["events", "memories", "facts"] as const).map((name): Column => ({
        title: text.columns[name],
        width: 90,
        isNumber: true,
        cell: only("ConsolidationRun", (item) => count(item.counts[name])),
      })),
      RECORDED,
    ],
  },
};

/** Return the columns and the usual order for a kind; for all kinds together without one. */
export function listStyle(kind: string | undefined): ListStyle {
  return (kind && LISTS[kind]) || MIXED;
}

/** Properties that fit beside the title. The page of an item has all. */
const MAX_PROPERTY_COLUMNS = 7;

/** Return the columns for the tenant's own data: its title, and the properties that these rows have. The one that they
 * are sorted by stays, even if these rows lack it. */
export function ownColumns(rows: readonly ItemRow[], sort: string | undefined): Column[] {
  const items = rows.filter((item) => item.__typename === "CustomItem");
  const titles = new Set(items.filter((item) => !item.erased).map((item) => titleProperty(item)?.name));
  const [title] = titles.size === 1 ? titles : [];
  const names = propertyNames(items)
    .filter((name) => name !== title)
    .slice(0, MAX_PROPERTY_COLUMNS);
  if (sort?.startsWith(".") && ![title, ...names].includes(sort.slice(1))) names.push(sort.slice(1));
  const valueOf = (item: { properties: unknown }, name: string) =>
    (item.properties as Record<string, unknown>)[name];
  return [
    { ...mainColumn(title ? propertyLabel(title) : text.columns.item), sort: title && `.${title}` },
    ...names.map((name): Column => ({
      title: propertyLabel(name),
      sort: `.${name}`,
      width: "fill",
      isNumber: items.some((item) => typeof valueOf(item, name) === "number"),
      cell: only("CustomItem", (item) => (
        <span className={styles.value}>{propertyValue(valueOf(item, name))}</span>
      )),
    })),
  ];
}
