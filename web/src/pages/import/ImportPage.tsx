import { FileTrigger } from "react-aria-components";
import { useTenant } from "../../api/tenant";
import { chooseFile, useChosenFile } from "../../shell/chosenFile";
import { useScope } from "../../shell/session";
import { Button } from "../../ui/Button";
import { Page } from "../../ui/Page";
import { Empty } from "../../ui/States";
import { FileImport } from "./FileImport";
import styles from "./import.module.css";
import { text } from "./text";

/** Imports a file that was dropped or chosen, after a preview. */
export function ImportPage() {
  const tenant = useTenant() ?? "";
  const chosen = useChosenFile();
  if (!useScope("WRITE")) {
    return (
      <Page title={text.title}>
        <Empty title={text.notAllowed} />
      </Page>
    );
  }
  return (
    <Page title={text.title}>
      <div className={styles.target}>
        <p>{text.dropHere}</p>
        <FileTrigger onSelect={(files) => files?.length && chooseFile([...files])}>
          <Button>{text.choose}</Button>
        </FileTrigger>
        <p className={styles.meta}>{text.formats}</p>
      </div>
      {chosen && !chosen.file && <p role="alert">{text.oneFile}</p>}
      {chosen?.file && (
        <FileImport
          key={`${tenant} ${String(chosen.id)}`}
          id={chosen.id}
          file={chosen.file}
          tenant={tenant}
        />
      )}
    </Page>
  );
}
