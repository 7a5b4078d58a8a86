/** Dialog that pins blobs by ID. */

import { useState } from "react";
import { wcdnCommandWithIds } from "@/format/shell";
import { parseIds } from "@/pages/purges/form-state";
import { Button } from "@/ui/button";
import { CopyableCommand } from "@/ui/copy";
import { Dialog } from "@/ui/dialog";
import { Field, Input, TextArea } from "@/ui/field";
import { MAX_BULK_PINS, useBulkPinChange } from "./bulk";
import { words } from "./words";

export function PinDialog({ isOpen, close }: { isOpen: boolean; close: () => void }) {
  const [text, setText] = useState("");
  const [note, setNote] = useState("");
  const pin = useBulkPinChange("pin", { done: words.pinned, failed: words.failed });
  const ids = parseIds(text);
  const isTooMany = ids.length > MAX_BULK_PINS;
  const handleClose = () => {
    setText("");
    setNote("");
    close();
  };
  const actions = (
    <>
      <Button kind="ghost" onClick={handleClose}>
        {words.cancel}
      </Button>
      <Button
        kind="primary"
        disabled={ids.length === 0 || isTooMany}
        onClick={() => void pin.run(ids.map((id) => ({ id, body: { note } }))).then(handleClose)}
      >
        {words.action}
      </Button>
    </>
  );
  return (
    <Dialog
      isOpen={isOpen}
      close={handleClose}
      title={words.new}
      actions={actions}
      isBusy={pin.isRunning}
      wide
    >
      <p>{words.noneDetail}</p>
      <Field
        label={words.ids}
        hint={words.idsHint}
        problem={isTooMany ? words.tooManyIds(MAX_BULK_PINS) : undefined}
      >
        {(control) => (
          <TextArea
            {...control}
            rows={5}
            spellCheck={false}
            className="font-mono text-xs"
            value={text}
            onChange={(event) => setText(event.target.value)}
          />
        )}
      </Field>
      <Field label={words.note} hint={words.noteHint}>
        {(control) => (
          <Input {...control} value={note} onChange={(event) => setNote(event.target.value)} />
        )}
      </Field>
      <CopyableCommand>
        {wcdnCommandWithIds("cache pins create", ids, { note: note || undefined, wait: true })}
      </CopyableCommand>
    </Dialog>
  );
}
