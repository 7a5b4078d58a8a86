import { createFileRoute } from "@tanstack/react-router";
import { KioskView } from "@/pages/overview/kiosk";

export const Route = createFileRoute("/wall")({ component: KioskView });
