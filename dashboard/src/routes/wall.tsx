import { createFileRoute } from "@tanstack/react-router";
import { KioskView } from "@/pages/overview/wall";

export const Route = createFileRoute("/wall")({ component: KioskView });
