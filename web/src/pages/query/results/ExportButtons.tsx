import { useState } from "react";
import type { ResultColumnFragment } from "../../../api/operations";
import { toCsv, valueText } from "../../../domain/csv";
import { Button } from "../../../ui/Button";
import { download } from "../../../ui/download";
import { Tooltip } from "../../../ui/Overlay";
import type { ResultRow } from "./rows";
import { text } from "./text";

interface ResultData {
  columns: readonly ResultColumnFragment[];
  rows: readonly ResultRow[];
}

/** Return the rows as objects with a property for each column. */
export function toObjects({ columns, rows }: ResultData): Record<string, unknown>[] {
  return rows.map(({ values }) =>
    Object.fromEntries(columns.map(({ name }, index) => [name, values[index]])),
  );
}

/** Copy and download all rows. */
export function ExportButtons(result: ResultData) {
  const [isCopied, setCopied] = useState(false);
  const names = result.columns.map(({ name }) => name);
  const values = result.rows.map((row) => row.values);
  function copy() {
    const lines = [names, ...values].map((line) =>
      line.map((value) => valueText(value).replace(/\s+/g, " ")).join("\t"),
    );
    void navigator.clipboard.writeText(lines.join("\n")).then(() => setCopied(true));
  }
  return (
    <>
      {/* Browsers offer the clipboard only to pages that are local or encrypted. */}
      {window.isSecureContext && (
        <Tooltip text={text.copyHint}>
          <Button emphasis="quiet" onPress={copy}>
            {isCopied ? text.copied : text.copy}
          </Button>
        </Tooltip>
      )}
      <Tooltip text={text.csvHint}>
        <Button emphasis="quiet" onPress={() => download("result.csv", "text/csv", toCsv(names, values))}>
          {text.csv}
        </Button>
      </Tooltip>
      <Tooltip text={text.jsonHint}>
        <Button
          emphasis="quiet"
          onPress={() =>
            download("result.json", "application/json", JSON.stringify(toObjects(result), null, 2))
          }
        >
          {text.json}
        </Button>
      </Tooltip>
    </>
  );
}
