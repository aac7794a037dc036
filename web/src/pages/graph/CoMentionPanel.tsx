import { Link } from "@tanstack/react-router";
import { FileText, X } from "lucide-react";
import { useEffect, useRef, useState } from "react";
import { useRead } from "../../api/hooks";
import { GraphSentences } from "../../api/operations";
import { markEntities } from "../../domain/entityMarks";
import { plainText } from "../../domain/markdown";
import { useReadTime } from "../../shell/useReadTime";
import { Button } from "../../ui/Button";
import { Loaded } from "../../ui/States";
import { Time } from "../../ui/Time";
import styles from "./graph.module.css";
import type { GraphNode } from "./edges";
import { text } from "./text";

const PAGE = 20;
const MAX_SENTENCES = 200;

interface CoMentionPanelProps {
  entity: GraphNode;
  other: GraphNode;
  /** The user to whose memories the graph is limited. */
  owner?: string;
  onClose: () => void;
}

/** The sentences that name two entities together. Each leads to its memory, and says where it stands. */
export function CoMentionPanel({ entity, other, owner, onClose }: CoMentionPanelProps) {
  const [first, setFirst] = useState(PAGE);
  const read = useRead(GraphSentences, {
    entity: entity.id,
    other: other.id,
    owner,
    first,
    ...useReadTime(),
  });
  const heading = useRef<HTMLHeadingElement>(null);
  // The button that opened this panel may have gone with the one before.
  useEffect(() => heading.current?.focus(), []);
  return (
    <>
      <div className={styles.heading}>
        <h2 ref={heading} tabIndex={-1}>
          {text.pair(entity.label, other.label)}
        </h2>
        <Button emphasis="quiet" aria-label={text.close} onPress={onClose}>
          <X size={16} aria-hidden />
        </Button>
      </div>
      <Loaded read={read}>
        {({ one, another, coMentionSentences: { nodes, hasMore } }) => {
          const entities = [one, another].filter((each) => each !== null);
          const mark = (words: string) =>
            markEntities(words, entities).map((part, index) =>
              part.entity ? <mark key={index}>{part.text}</mark> : part.text,
            );
          return (
            <>
              <ul className={styles.sentences} aria-label={text.sentences}>
                {nodes.map((sentence, index) => (
                  <li key={index}>
                    <Link to="/item/$id" params={{ id: sentence.memory.id }}>
                      {mark(sentence.heading ? plainText(sentence.text) : sentence.text)}
                    </Link>
                    <small>
                      {sentence.heading ? (
                        <span>
                          <FileText size={12} aria-hidden /> {mark(sentence.heading)}
                        </span>
                      ) : (
                        <>
                          {sentence.memory.author && <span>{sentence.memory.author}</span>}
                          {sentence.memory.stream?.name && <span>{sentence.memory.stream.name}</span>}
                          <Time value={sentence.memory.validFrom} />
                        </>
                      )}
                      {sentence.page !== null && <span>{text.page(sentence.page)}</span>}
                    </small>
                  </li>
                ))}
              </ul>
              {hasMore &&
                (nodes.length >= first && first < MAX_SENTENCES ? (
                  <Button onPress={() => setFirst(first + PAGE)}>{text.more}</Button>
                ) : (
                  !read.isPlaceholderData && <p>{text.olderSentences}</p>
                ))}
            </>
          );
        }}
      </Loaded>
    </>
  );
}
