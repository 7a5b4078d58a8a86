import { createFileRoute } from "@tanstack/react-router";
import { OverviewPage } from "@/pages/overview/page";

export const Route = createFileRoute("/")({ component: OverviewPage });
