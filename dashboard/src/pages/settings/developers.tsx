/** Panel of API code examples. They include the user's API key only on request. */

import { useState } from "react";
import { hasScope } from "@/api/scopes";
import { storedKey, useCanCall, useSession } from "@/api/session";
import { Button } from "@/ui/button";
import { CopyButton } from "@/ui/copy";
import { Panel, PanelBody, PanelFoot } from "@/ui/panel";
import { SegmentedControl } from "@/ui/segments";
import { buildApiExample, type ExampleLanguage, type ExampleTask, LANGUAGES } from "./examples";
import { words } from "./words";

const { examples: examplesText } = words;

export function ApiExamples() {
  const [language, setLanguage] = useState<ExampleLanguage>("curl");
  const [selected, setTask] = useState<ExampleTask>();
  const [key, setKey] = useState<string>();
  const canCall = {
    nodes: useCanCall("listNodes"),
    purge: useCanCall("purgeOne"),
    upload: useSession((session) => hasScope(session.key?.scopes ?? [], "files:upload")),
  };
  const tasks = (Object.entries(examplesText.tasks) as [ExampleTask, string][]).filter(
    ([it]) => canCall[it],
  );
  const task = selected ?? tasks[0]?.[0];
  if (!task) return null;
  const text = buildApiExample(language, task, location.origin, key);
  return (
    <Panel
      title={examplesText.title}
      aside={
        <SegmentedControl
          label={examplesText.language}
          value={language}
          onChange={setLanguage}
          options={LANGUAGES}
        />
      }
    >
      <PanelBody className="grid grid-cols-[minmax(0,1fr)] gap-3">
        <div className="flex flex-wrap items-center justify-between gap-2">
          <SegmentedControl
            label={examplesText.task}
            value={task}
            onChange={setTask}
            options={tasks}
          />
          <Button onClick={() => setKey(key ? undefined : storedKey())}>
            {key ? examplesText.hide : examplesText.insertKey}
          </Button>
        </div>
        <div className="relative rounded-sm bg-muted">
          <pre
            // biome-ignore lint/a11y/noNoninteractiveTabindex: scrollable regions must be reachable by keyboard
            tabIndex={0}
            className="mr-9 overflow-x-auto py-2 pl-3 text-xs leading-5"
          >
            {text}
          </pre>
          <CopyButton
            text={text}
            label={examplesText.copy}
            className="absolute top-2 right-1 bg-muted"
          />
        </div>
      </PanelBody>
      <PanelFoot>{key ? examplesText.keyWarning : examplesText.variable}</PanelFoot>
    </Panel>
  );
}
