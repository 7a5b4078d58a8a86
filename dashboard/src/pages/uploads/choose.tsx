/** Button that opens the browser's file or folder picker. */

import { type ReactNode, useRef } from "react";
import { Button } from "@/ui/button";
import { filesFromInput } from "./dropped";
import type { SelectedFile } from "./queue";

interface Props {
  choose: (files: SelectedFile[]) => void;
  /** Whether to pick a whole folder, several files or one file. */
  pickerType: "folder" | "files" | "file";
  kind?: "primary" | "default";
  disabled?: boolean;
  children: ReactNode;
}

export function FilePickerButton({
  choose,
  pickerType,
  kind = "default",
  disabled,
  children,
}: Props) {
  const input = useRef<HTMLInputElement>(null);
  return (
    <>
      <Button kind={kind} disabled={disabled} onClick={() => input.current?.click()}>
        {children}
      </Button>
      <input
        ref={input}
        type="file"
        hidden
        data-choose={pickerType}
        multiple={pickerType !== "file"}
        {...(pickerType === "folder" && { webkitdirectory: "" })}
        onChange={({ target }) => {
          choose(filesFromInput(target.files));
          // Reset the input, so that the same file can be chosen again.
          target.value = "";
        }}
      />
    </>
  );
}
