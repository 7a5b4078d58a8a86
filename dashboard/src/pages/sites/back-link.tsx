/** The link from a site's page to the list of sites. */

import { Link } from "@tanstack/react-router";
import { ArrowLeft } from "lucide-react";
import { words } from "./words";

export function AllSitesLink() {
  return (
    <Link
      to="/sites"
      activeOptions={{ exact: true }}
      className="flex min-h-6 items-center gap-1 justify-self-start text-muted-foreground hover:text-foreground"
    >
      <ArrowLeft aria-hidden /> {words.allSites}
    </Link>
  );
}
