import { Link } from "@tanstack/react-router";
import { useState } from "react";
import { useTenant } from "../../api/tenant";
import { LANGUAGES, firstEventProgram, type Language } from "../../domain/firstEvent";
import { useScope, useSession } from "../../shell/session";
import { Button } from "../../ui/Button";
import { Tabs } from "../../ui/Tabs";
import styles from "./home.module.css";
import { text } from "./text";

/** Shown for a tenant without data: how to record the first event. */
export function FirstEvent() {
  const tenant = useTenant() ?? "";
  const { authorization } = useSession();
  const mayWrite = useScope("WRITE");
  const [language, setLanguage] = useState<Language>("curl");
  const command = readCommandName();
  const program = firstEventProgram(language, {
    url: new URL("graphql", document.baseURI).href,
    tenant,
    needsKey: authorization !== null,
    command,
  });
  return (
    <div className={styles.first}>
      <h2>{text.empty(tenant)}</h2>
      <p>{text.emptyHint}</p>
      <Tabs label={text.languages} tabs={LANGUAGES} selected={language} onSelect={setLanguage}>
        <Program key={language} program={program} />
      </Tabs>
      {mayWrite && (
        <p>
          <Link to="/import">{text.importFile}</Link>
        </p>
      )}
      <p>{text.example}</p>
      <Program program={text.exampleCommand(command)} />
    </div>
  );
}

/** Return how MemQL is started where the server runs. The server writes that into the page, unlike Vite's. */
function readCommandName(): string {
  const name = document.querySelector('meta[name="memql-program"]')?.getAttribute("content");
  return name === "memql" ? name : "./run";
}

function Program({ program }: { program: string }) {
  const [isCopied, setCopied] = useState(false);
  async function copy() {
    await navigator.clipboard.writeText(program);
    setCopied(true);
  }
  return (
    <div className={styles.program}>
      <pre tabIndex={0}>{program}</pre>
      <Button onPress={() => void copy()}>{isCopied ? text.copied : text.copy}</Button>
    </div>
  );
}
