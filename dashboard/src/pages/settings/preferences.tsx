/** Theme and time zone preferences, stored in this browser. */

import { useState } from "react";
import { formatTimestamp, setTimeZone, useTimeZone, zoneName } from "@/format/times";
import { getThemePreference, setThemePreference } from "@/shell/theme";
import { DescriptionList } from "@/ui/description-list";
import { Panel, PanelBody } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { words } from "./words";

const { preferences: preferencesText } = words;

type Theme = keyof typeof preferencesText.themes;

export function Preferences() {
  const [theme, setTheme] = useState<Theme>(getThemePreference() ?? "system");
  const { zone } = useTimeZone();
  const choose = (next: Theme) => {
    setThemePreference(next === "system" ? undefined : next);
    setTheme(next);
  };
  return (
    <Panel title={preferencesText.title} note={preferencesText.note}>
      <PanelBody>
        <DescriptionList
          items={[
            [
              preferencesText.theme,
              <SegmentedControl
                key="theme"
                label={preferencesText.theme}
                value={theme}
                onChange={choose}
                options={Object.entries(preferencesText.themes) as [Theme, string][]}
              />,
            ],
            [
              preferencesText.zone,
              <SegmentedControl
                key="zone"
                label={preferencesText.zone}
                value={zone}
                onChange={setTimeZone}
                options={[
                  ["utc", preferencesText.zones.utc],
                  ["local", `${preferencesText.zones.local} (${zoneName("local")})`],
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
      {preferencesText.now(`${formatTimestamp(new Date())} ${zoneName()}`)}
    </span>
  );
}
