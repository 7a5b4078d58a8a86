/** Checkboxes that include sensitive files and folders, which are skipped by default. */

import { escapeInvisible } from "@/format/escape";
import { LabeledCheckbox } from "@/ui/labeled-checkbox";
import type { SensitivePath } from "./sensitive";
import { words } from "./words";

interface Props {
  files: readonly { finding: SensitivePath | undefined }[];
  /** The sensitive paths that the user selected. */
  included: readonly string[];
  setIncluded: (paths: readonly string[]) => void;
}

export function SensitivePathList({ files, included, setIncluded }: Props) {
  const reasons = new Map(
    files.flatMap(({ finding }) => (finding ? [[finding.path, finding.reason] as const] : [])),
  );
  return (
    <div>
      {[...reasons].map(([path, reason]) => (
        <LabeledCheckbox
          key={path}
          checked={included.includes(path)}
          onCheckedChange={(isOn) =>
            setIncluded(isOn ? [...included, path] : included.filter((value) => value !== path))
          }
        >
          <span className="wrap-anywhere">{escapeInvisible(path)}</span>{" "}
          <span className="text-muted-foreground">({words.sensitive.reasons[reason]})</span>
        </LabeledCheckbox>
      ))}
    </div>
  );
}
