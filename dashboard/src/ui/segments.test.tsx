import { render, screen } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { useState } from "react";
import { expect, it } from "vitest";
import { SegmentedControl } from "./segments";

function Measures() {
  const [value, onChange] = useState("hits");
  const options = ["hits", "errors", "bytes"].map((name) => [name, name] as const);
  return <SegmentedControl label="Measure" options={options} value={value} onChange={onChange} />;
}

it("one of a few is reached by tab, the others by arrows", async () => {
  const user = userEvent.setup();
  render(<Measures />);
  const [hits, errors, bytes] = screen.getAllByRole("button");
  await user.tab();
  expect(document.activeElement).toBe(hits);
  await user.keyboard("{ArrowRight}{ArrowRight}{ArrowRight}{ArrowLeft}");
  expect(document.activeElement).toBe(bytes);
  await user.keyboard("{Home}{ArrowRight} ");
  expect(errors?.getAttribute("aria-pressed")).toBe("true");
  expect(hits?.getAttribute("aria-pressed")).toBe("false");
  await user.tab();
  expect(document.body).toBe(document.activeElement);
});
