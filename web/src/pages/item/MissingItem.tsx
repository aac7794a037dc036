import { useNavigate } from "@tanstack/react-router";
import { useRead } from "../../api/hooks";
import { MissingItem as MissingItemQuery } from "../../api/operations";
import { principalName } from "../../domain/principals";
import { useScope } from "../../shell/session";
import { useReadTime } from "../../shell/useReadTime";
import { Button, ButtonLink } from "../../ui/Button";
import { Page } from "../../ui/Page";
import { Empty } from "../../ui/States";
import { Time } from "../../ui/Time";
import { text } from "./text";

/** Says why there may be no item with this ID. Who may read the audit log also learns whether it was erased. */
export function MissingItem({ id }: { id: string }) {
  const navigate = useNavigate();
  const readTime = useReadTime();
  const isPast = readTime.asOf !== undefined || readTime.validAt !== undefined;
  const audit = useRead(MissingItemQuery, { id }, { isEnabled: useScope("AUDIT") });
  const erasure = audit.data?.audit.nodes.find(({ changes }) =>
    changes.some((change) => change.id === id && change.action === "ERASED"),
  );
  if (erasure) {
    return (
      <Page title={text.erased}>
        <p>
          {text.erasedHint}
          <br />
          <Time value={erasure.recordedAt} /> {text.by} {principalName(erasure.actor)}
          {erasure.reason && `: ${erasure.reason}`}
        </p>
        <p>
          <ButtonLink to="/audit" search={{ item: id }}>
            {text.audit}
          </ButtonLink>
        </p>
      </Page>
    );
  }
  return (
    <Page title={text.missing}>
      <Empty title={isPast ? text.missingThen : text.missingHint}>
        <code>{id}</code>
        {isPast ? (
          <Button
            onPress={() =>
              void navigate({
                to: ".",
                search: (old) => ({ ...old, asOf: undefined, validAt: undefined }),
              })
            }
          >
            {text.backToNow}
          </Button>
        ) : (
          <ButtonLink to="/items">{text.allItems}</ButtonLink>
        )}
      </Empty>
    </Page>
  );
}
