import { MessageSquareText } from "lucide-react";
import { useState } from "react";
import { useRead } from "../../api/hooks";
import { PromptContext, type SearchInput } from "../../api/operations";
import { Button } from "../../ui/Button";
import { Select } from "../../ui/Field";
import { Dialog, DialogButtons } from "../../ui/Overlay";
import { Loaded } from "../../ui/States";
import styles from "./ask.module.css";
import { text } from "./text";

type TokenCount = keyof typeof text.tokenCounts;

/** Shows what an agent gets for its prompt when it asks the same question. */
export function PromptText({ input }: { input: SearchInput }) {
  return (
    <Dialog
      title={text.prompt}
      trigger={
        <Button emphasis="quiet">
          <MessageSquareText size={16} aria-hidden /> {text.prompt}
        </Button>
      }
    >
      <PromptPreview input={input} />
    </Dialog>
  );
}

function PromptPreview({ input }: { input: SearchInput }) {
  const [tokenCount, setTokenCount] = useState<TokenCount>("500");
  const [copiedText, setCopiedText] = useState<string>();
  const read = useRead(PromptContext, { input, maxTokens: Number(tokenCount) });
  return (
    <div className={styles.prompt}>
      <p>{text.promptHint}</p>
      <Select label={text.space} options={text.tokenCounts} value={tokenCount} onChange={setTokenCount} />
      <Loaded read={read} lines={8}>
        {({ promptContext: { text: content, tokens, hits, omittedCount } }) => (
          <>
            <pre tabIndex={0} aria-label={text.prompt}>
              {content || text.none}
            </pre>
            <p role="status" className={styles.status}>
              {text.promptSize(hits.length, tokens, omittedCount)}
            </p>
            {/* Browsers offer the clipboard only to pages that were loaded with TLS, or from this machine. */}
            {content && window.isSecureContext && (
              <DialogButtons>
                <Button
                  emphasis="primary"
                  onPress={() =>
                    void navigator.clipboard.writeText(content).then(() => setCopiedText(content))
                  }
                >
                  {copiedText === content ? text.copied : text.copy}
                </Button>
              </DialogButtons>
            )}
          </>
        )}
      </Loaded>
    </div>
  );
}
