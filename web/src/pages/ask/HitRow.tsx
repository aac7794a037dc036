import { Link, getRouteApi, linkOptions } from "@tanstack/react-router";
import { useState, type ReactNode } from "react";
import { privateOwner, storedText } from "../../domain/kinds";
import { plainText } from "../../domain/markdown";
import { markWords } from "../../domain/marks";
import { isTeam, principalName } from "../../domain/principals";
import { isRaisedByGraph } from "../../domain/scores";
import { isDocument, isSection, plainHeading, sectionExcerpt, splitSection } from "../../domain/sections";
import { Button } from "../../ui/Button";
import { ItemLink, KindMark } from "../../ui/Item";
import { Time } from "../../ui/Time";
import styles from "./ask.module.css";
import { Conversation } from "./Conversation";
import { Marked } from "./Marked";
import { ScoreBars, ScoreTable } from "./Scores";
import { text } from "./text";
import type { Hit } from "./useAnswer";

/** A hit: its text with the words of the question, who said it, the facts it tells, and what its rank is made of. */
export function HitRow({ hit, question, fullBar }: { hit: Hit; question: string; fullBar: number }) {
  const { node, sources, explanation } = hit;
  const [panel, setPanel] = useState<"conversation" | "scores">();
  const toggle = (name: typeof panel) => ({
    "aria-expanded": panel === name,
    onPress: () => setPanel(panel === name ? undefined : name),
  });
  const [source] = sources;
  const excerpt = readExcerpt(hit);
  const place =
    source && isDocument(source.stream) && !node.sharedBy
      ? linkOptions({
          to: "/documents/$id",
          params: { id: source.stream.id },
          search: { section: isSection(node) ? node.id : source.id },
        })
      : undefined;
  const itemPage = linkOptions({ to: "/item/$id", params: { id: node.id } });
  return (
    <li className={styles.hit}>
      <div className={styles.body}>
        <Link {...(place && isSection(node) ? place : itemPage)} className={styles.text} data-entry>
          <KindMark kind={node.kind} />
          <span>
            {excerpt.path && (
              <span className={styles.path}>
                <Marked segments={markWords(excerpt.path, question)} />:{" "}
              </span>
            )}
            {!excerpt.isStart && "… "}
            <Marked segments={markWords(excerpt.text, question)} />
            {!excerpt.isEnd && " …"}
          </span>
        </Link>
        <div className={styles.origin}>
          <Origin hit={hit} />
          {place && <Link {...place}>{text.document}</Link>}
          {source && !place && (
            <Button emphasis="quiet" {...toggle("conversation")}>
              {isSection(source) ? text.document : text.conversation}
            </Button>
          )}
          <Button emphasis="quiet" {...toggle("scores")}>
            {text.scores}
          </Button>
        </div>
        <Way hit={hit} />
        <Facts facts={hit.facts} />
        {panel === "conversation" && source && <Conversation event={source.id} quote={excerpt.text} />}
        {panel === "scores" && (
          <>
            <div className={styles.why}>
              <p title={text.relevanceHint}>
                <b>{Math.round(hit.relevance * 100)} %</b> {text.relevance}
              </p>
              <ScoreBars parts={explanation.parts} fullBar={fullBar} />
            </div>
            <ScoreTable parts={explanation.parts} total={hit.score} />
          </>
        )}
      </div>
    </li>
  );
}

/** Return the words of a hit to show, whether they begin and end its text, and the headings of a section. */
function readExcerpt({ node, passage }: Hit): {
  path?: string;
  text: string;
  isStart: boolean;
  isEnd: boolean;
} {
  const whole = storedText(node);
  const length = [...whole].length;
  const part =
    passage && passage.text.length < whole.length ? passage : { text: whole, start: 0, end: length };
  const excerpt = { text: part.text, isStart: part.start === 0, isEnd: part.end >= length };

  if (!isSection(node)) return excerpt;
  if (node.__typename !== "Memory") return { ...excerpt, text: plainText(part.text) };
  return { ...excerpt, ...sectionExcerpt(whole, part), path: plainHeading(splitSection(whole).path) };
}

/** Who said it, whose it is, when and where. The author and the stream restrict the search. */
function Origin({ hit: { node, sources } }: { hit: Hit }) {
  const author = "author" in node ? node.author : null;
  const owner = privateOwner(node);
  const [source] = sources;
  return (
    <>
      {author && (
        <FilterLink filter={{ author }} label={text.onlyAuthor(author)}>
          {author}
        </FilterLink>
      )}
      {owner && (
        <span className={styles.owner}>
          {text.privateTo}{" "}
          {isTeam(owner) ? (
            principalName(owner)
          ) : (
            <Link to="/users" search={{ user: owner }} className={styles.filterLink}>
              {owner}
            </Link>
          )}
        </span>
      )}
      {node.sharedBy && <strong>{text.sharedBy(node.sharedBy)}</strong>}
      <Time value={node.validFrom} />
      {node.validTo && (
        <span>
          {text.until} <Time value={node.validTo} />
        </span>
      )}
      {sources.length > 1 && <span>{text.sources(sources.length)}</span>}
      {sources.length === 1 && source?.stream.name && (
        <FilterLink filter={{ stream: source.stream.id }} label={text.onlyStream(source.stream.name)}>
          {source.stream.name}
        </FilterLink>
      )}
    </>
  );
}

const route = getRouteApi("/ask");

function FilterLink({
  filter,
  label,
  children,
}: {
  filter: { author?: string; stream?: string };
  label: string;
  children: ReactNode;
}) {
  const search = route.useSearch();
  return (
    <Link to="/ask" search={{ ...search, ...filter }} title={label} className={styles.filterLink}>
      {children}
    </Link>
  );
}

/** How the graph has led to the hit, if that made a difference for its rank. */
function Way({ hit: { node, explanation } }: { hit: Hit }) {
  const { way, parts } = explanation;
  if (!way || !isRaisedByGraph(parts)) return null;
  return (
    <p className={styles.way}>
      {text.found}{" "}
      <Link to="/item/$id" params={{ id: way.originId }}>
        {way.text}
      </Link>
      {way.sentence && <q>{isSection(node) ? plainText(way.sentence) : way.sentence}</q>}
    </p>
  );
}

function Facts({ facts }: { facts: Hit["facts"] }) {
  if (facts.length === 0) return null;
  return (
    <ul className={styles.facts} aria-label={text.facts}>
      {facts.map((fact) => (
        <li key={fact.id}>
          <ItemLink item={fact} />
          {fact.validTo && (
            <span className={styles.ended}>
              {text.until} <Time value={fact.validTo} />
            </span>
          )}
        </li>
      ))}
    </ul>
  );
}
