import { render, screen, waitFor } from "@testing-library/react";
import userEvent from "@testing-library/user-event";
import { Globe } from "lucide-react";
import { useState } from "react";
import { expect, it } from "vitest";
import { Picker } from "./picker";

function Regions() {
  const [value, onChange] = useState("");
  const options = ["", "eu-west", "us-west"].map((region) => ({
    value: region,
    name: region || "All",
  }));
  return <Picker label="Region" icon={Globe} value={value} options={options} onChange={onChange} />;
}

it("a list opens by key at its first line, and gives the focus back", async () => {
  const user = userEvent.setup();
  render(<Regions />);
  const button = screen.getByRole("button", { name: /^Region:.*All$/ });
  await user.tab();
  await user.keyboard("{ArrowDown}");
  const first = await screen.findByRole("menuitemradio", { name: "All" });
  await waitFor(() => expect(document.activeElement).toBe(first));
  await user.keyboard("{ArrowDown}{Enter}");
  await waitFor(() => expect(document.activeElement).toBe(button));
  expect(button.textContent).toBe("Region:eu-west");
  expect(screen.queryByRole("menu")).toBeNull();
});
