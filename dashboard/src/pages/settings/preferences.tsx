/** Theme and time zone preferences, stored in this browser. */

import { useState } from "react";
import { formatTimestamp, setTimeZone, useZone, zoneName } from "@/format/times";
import { chooseTheme, chosenTheme } from "@/shell/theme";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { words } from "./words";

const { shown } = words;

type Theme = keyof typeof shown.themes;

export function Preferences() {
  const [theme, setTheme] = useState<Theme>(chosenTheme() ?? "system");
  const { zone } = useZone();
  const choose = (next: Theme) => {
    chooseTheme(next === "system" ? undefined : next);
    setTheme(next);
  };
  return (
    <Panel title={shown.title} note={shown.note}>
      <PanelBody>
        <DescriptionList
          of={[
            [
              shown.theme,
              <SegmentedControl
                key="theme"
                label={shown.theme}
                value={theme}
                change={choose}
                of={Object.entries(shown.themes) as [Theme, string][]}
              />,
            ],
            [
              shown.zone,
              <SegmentedControl
                key="zone"
                label={shown.zone}
                value={zone}
                change={setTimeZone}
                of={[
                  ["utc", shown.zones.utc],
                  ["local", `${shown.zones.local} (${zoneName("local")})`],
                ]}
              />,
            ],
            ["", <CurrentTime key={zone} />],
          ]}
        />
      </PanelBody>
    </Panel>
  );
}

function CurrentTime() {
  return (
    <span className="text-muted-foreground">
      {shown.now(`${formatTimestamp(new Date())} ${zoneName()}`)}
    </span>
  );
}
