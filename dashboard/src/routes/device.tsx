import { createFileRoute } from "@tanstack/react-router";
import { DevicePage } from "@/pages/device/page";

export const Route = createFileRoute("/device")({ component: DevicePage });
