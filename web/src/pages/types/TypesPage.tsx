import { lazy, Suspense, useState } from "react";
import { useRead } from "../../api/hooks";
import { AppliedTypes, type AppliedTypesQuery } from "../../api/operations";
import { useTenant } from "../../api/tenant";
import { Button } from "../../ui/Button";
import { CodeText } from "../../ui/CodeText";
import { Page, Section } from "../../ui/Page";
import { Empty, Loaded, Skeleton } from "../../ui/States";
import { TeamList } from "./TeamList";
import { text } from "./text";
import { TypeCards } from "./TypeCards";
import styles from "./types.module.css";

const TypesEditor = lazy(() => import("./TypesEditor"));

/** The tenant's types, who may read and write each of them, and who belongs to its teams. */
export function TypesPage() {
  return (
    <Page title={text.title}>
      {/* A draft must not be applied to another tenant. */}
      <Types key={useTenant()} />
      <TeamList />
    </Page>
  );
}

function Types() {
  const read = useRead(AppliedTypes, {});
  const [state, setState] = useState<"shown" | "edited" | "applied">("shown");
  const editButton = read.data && state !== "edited" && (
    <Button onPress={() => setState("edited")}>{read.data.typedefs.text ? text.edit : text.write}</Button>
  );
  return (
    <Section title={text.types} actions={editButton}>
      {state === "applied" && <p role="status">{text.applied}</p>}
      <Loaded read={read}>
        {({ typedefs }) =>
          state === "edited" ? (
            <Suspense fallback={<Skeleton />}>
              <TypesEditor
                appliedText={typedefs.text ?? ""}
                onApplied={() => setState("applied")}
                onCancel={() => setState("shown")}
              />
            </Suspense>
          ) : (
            <Definitions typedefs={typedefs} />
          )
        }
      </Loaded>
    </Section>
  );
}

function Definitions({ typedefs }: { typedefs: AppliedTypesQuery["typedefs"] }) {
  return (
    <>
      {typedefs.access.length === 0 && (
        <Empty title={text.noTypes}>
          <p>
            <CodeText>{text.applyHint}</CodeText>
          </p>
        </Empty>
      )}
      <TypeCards types={typedefs.access} />
      {typedefs.text && (
        <details className={styles.file}>
          <summary>{text.file}</summary>
          <pre>{typedefs.text}</pre>
        </details>
      )}
    </>
  );
}
