import { Link } from "@tanstack/react-router";
import type { ClaimOriginFragment } from "../api/operations";
import { readStatement } from "../domain/claims";
import { plainText } from "../domain/markdown";
import { isSection } from "../domain/sections";
import { Time } from "../ui/Time";
import styles from "./claims.module.css";

/** The sentence of a claim, with a link to its place in the document or conversation. */
export function ClaimQuote({ claim }: { claim: ClaimOriginFragment & { properties: unknown } }) {
  const { sentence = "" } = readStatement(claim);
  const event = claim.origin.nodes[0]?.target;
  return (
    <p>
      <q>{event && isSection(event) ? plainText(sentence) : sentence}</q>{" "}
      {event?.__typename === "Event" && (
        <span className={styles.hint}>
          <Link to="/item/$id" params={{ id: event.stream.id }} search={{ event: event.id }}>
            {event.stream.name ?? event.stream.externalKey ?? event.stream.id}
          </Link>
          , <Time value={event.validFrom} />
        </span>
      )}
    </p>
  );
}
