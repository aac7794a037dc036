import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { unwrap, type ApiError } from "../../api/errors";
import { useWrite } from "../../api/hooks";
import { CreateGrant } from "../../api/operations";
import { DialogForm } from "../../curation/DialogForm";
import { useScope, useSession } from "../../shell/session";
import { Button } from "../../ui/Button";
import { Checkbox, Select, TextField } from "../../ui/Field";
import { Dialog, DialogButtons } from "../../ui/Overlay";
import { text } from "./text";

type Selector = keyof typeof text.selectors;

interface ShareDialogProps {
  /** The only item to share. Without it, the dialog asks what to share. */
  itemId?: string;
  initialOwner?: string;
  onClose: () => void;
}

/** Create a grant. */
export function ShareDialog({ itemId, initialOwner, onClose }: ShareDialogProps) {
  const { caller } = useSession();
  const hasOtherOwners = useScope("ADMIN") || caller.owners.length > 0;
  const [owner, setOwner] = useState(initialOwner ?? caller.principal);
  const [recipient, setRecipient] = useState("");
  const [isForAll, setForAll] = useState(false);
  const [selector, setSelector] = useState<Selector>("stream");
  const [value, setValue] = useState("");
  const [kind, setKind] = useState<keyof typeof text.kinds>("both");
  const [includeSources, setIncludeSources] = useState(false);
  const [end, setEnd] = useState("");
  const [name, setName] = useState("");
  const write = useWrite(CreateGrant);
  const share = useMutation<unknown, ApiError>({
    mutationFn: async () => {
      const kinds = kind === "both" ? ["Memory", "Fact"] : [kind];
      const selections = {
        stream: { stream: { key: value } },
        label: { labels: [value] },
        query: { query: value },
        all: {},
      };
      const input = {
        ...(itemId ? { itemIds: [itemId] } : { ...selections[selector], kinds }),
        ...(isForAll ? { organization: true } : { recipient: recipient.trim() }),
        owner,
        includeSources,
        validTo: end ? new Date(end).toISOString() : null,
        name: name.trim() || null,
      };
      unwrap((await write.mutateAsync({ input })).createGrant);
    },
    onSuccess: onClose,
  });
  return (
    <Dialog title={text.share} isOpen onOpenChange={onClose}>
      <DialogForm onSubmit={() => share.mutate()}>
        {hasOtherOwners && !itemId && (
          <TextField label={text.owner} hint={text.ownerHint} value={owner} onChange={setOwner} isRequired />
        )}
        {!isForAll && (
          <TextField
            label={text.recipient}
            hint={text.recipientHint}
            value={recipient}
            onChange={setRecipient}
            isRequired
            autoFocus
          />
        )}
        <Checkbox isSelected={isForAll} onChange={setForAll}>
          {text.isForAll}
        </Checkbox>
        {itemId ? (
          <p>{text.oneItem}</p>
        ) : (
          <>
            <Select label={text.what} options={text.selectors} value={selector} onChange={setSelector} />
            {selector !== "all" && (
              <TextField
                label={text[selector]}
                hint={{ stream: text.streamHint, label: undefined, query: text.queryHint }[selector]}
                lines={selector === "query" ? 3 : 1}
                value={value}
                onChange={setValue}
                isRequired
              />
            )}
            <Select label={text.kind} options={text.kinds} value={kind} onChange={setKind} />
          </>
        )}
        <Checkbox isSelected={includeSources} onChange={setIncludeSources}>
          {text.includeSources}
        </Checkbox>
        <TextField label={text.end} hint={text.endHint} type="datetime-local" value={end} onChange={setEnd} />
        <TextField label={text.name} hint={text.nameHint} value={name} onChange={setName} />
        <DialogButtons error={share.error}>
          <Button type="submit" emphasis="primary" isPending={share.isPending}>
            {text.share}
          </Button>
        </DialogButtons>
      </DialogForm>
    </Dialog>
  );
}
