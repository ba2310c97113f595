import { useServer } from "seawall-sim";
import { afterAll, beforeEach } from "vitest";

export const server = useServer({ beforeEach, afterAll });
